import { testExamples } from "./examples.ts";

testExamples("trials");
