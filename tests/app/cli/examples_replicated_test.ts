import { testExamples } from "./examples.ts";

testExamples("replicated");
