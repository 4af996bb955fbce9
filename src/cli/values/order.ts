/** Parsers for multicast orders: a single one, or a list such as `none,lamport`. */

import type { ValueParser } from "@optique/core/valueparser";
import { type Order, ORDERS } from "../../base/process.ts";
import { quote } from "../quote.ts";
import { completeList, parseDistinct, parseKeyword } from "./keywords.ts";
import { valueParser } from "./value_parser.ts";

function parseOrderName(text: string): Order {
  if (text === "") throw new SyntaxError(`The order is empty: use ${ORDERS.join(", ")}`);
  return parseKeyword(text, { noun: "order", keywords: ORDERS }, 2);
}

/**
 * Parses a comma-separated list of orders.
 *
 * @throws {SyntaxError} if an order is empty, unknown or repeated.
 */
export function parseOrderList(text: string): readonly Order[] {
  return parseDistinct(text, parseOrderName, "The order ");
}

export function formatOrderList(orders: readonly Order[]): string {
  return orders.join(",");
}

export function orderList(): ValueParser<"sync", readonly Order[]> {
  return valueParser({
    metavar: "ORDER,...",
    example: ORDERS[0],
    parse: parseOrderList,
    format: formatOrderList,
    complete: (prefix) => completeList(prefix, ORDERS),
  });
}

export function order(): ValueParser<"sync", Order> {
  return valueParser({
    metavar: "ORDER",
    example: ORDERS[0],
    parse(text) {
      const [order, ...extraOrders] = parseOrderList(text);
      if (extraOrders.length === 0) return order!;
      throw new SyntaxError(`expected one order, got ${quote(text)}`);
    },
    format: String,
    complete: () => ORDERS,
  });
}
