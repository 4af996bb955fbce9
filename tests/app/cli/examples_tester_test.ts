import { testExamples } from "./examples.ts";

testExamples("tester");
