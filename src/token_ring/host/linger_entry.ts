/** The hidden flag that runs mpcomm as a lingering node (`lingering_node.ts`). */
export const LINGER_FLAG = "--lingering-node";
