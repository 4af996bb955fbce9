import { testExamples } from "./examples.ts";

testExamples("durable");
