import { ORDERS } from "../../../src/base/process.ts";
import { parseScenario } from "../../../src/playground/model/scenario.ts";
import { OrderRun } from "../../../src/playground/worker/order_run.ts";
import { testSceneContract } from "./scene_contract.ts";

for (const order of ORDERS) {
  testSceneContract(order, parseScenario(`order?order=${order}`), OrderRun);
}
