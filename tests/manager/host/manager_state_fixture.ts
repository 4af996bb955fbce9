/** Stored data of a manager, for tests. */

/** A state file of format 1, written under the boot ID `BOOT`. Later releases must open it. */
export const STATE_FORMAT_1 = '{"format":"mpcomm manager 1","boot":"BOOT","groups":[{"name":"g",' +
  '"processes":[{"name":"g/a","udp":{"host":"192.0.2.1","port":7001},' +
  '"control":{"host":"192.0.2.1","port":40001},"id":1,"isAddressForwarded":false,' +
  '"identity":{"scope":"OTHER pid:[1] time:[2]","pid":12,"startTicks":34},"isSuperseded":true},' +
  '{"name":"g/zoé","udp":{"host":"127.0.0.1","port":7002},"id":2}],' +
  '"views":[{"group":16777217,"number":3,"members":[' +
  '{"name":"g/a","udp":{"host":"192.0.2.1","port":7001},"id":1},' +
  '{"name":"g/zoé","udp":{"host":"127.0.0.1","port":7002},"id":2}]}],' +
  '"departed":[{"name":"g/c","udp":{"host":"192.0.2.3","port":7003},"id":3}]}]}';
