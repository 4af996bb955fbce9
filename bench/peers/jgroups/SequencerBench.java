import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.jgroups.Address;
import org.jgroups.JChannel;
import org.jgroups.Message;
import org.jgroups.ReceiverAdapter;
import org.jgroups.View;
import org.jgroups.protocols.FD_ALL;

/**
 * One member of a JGroups cluster: multicasts, checks the order, says how fast it was.
 *
 * <pre>java -DbundleBytes=N -cp ... SequencerBench CONFIG NUMBER MEMBERS SENDERS MESSAGES BYTES OUTSTANDING
 * [SECONDS INTERVAL_MS]</pre>
 *
 * Prints "connected" when it has found the others, or that there are none: the first member should be
 * left alone until then, else two begin a cluster each. Waits until the view has MEMBERS members and
 * all of them have said so. Then the last SENDERS members multicast MESSAGES messages of BYTES bytes
 * each, at most OUTSTANDING of which they have not delivered themselves (0: as many as flow control
 * lets them). When all messages of all senders have been delivered here, prints one line of JSON, the
 * same as cpg_bench of corosync does, and stays for the others. Ends with its standard input. Exit
 * code 1, with a reason on stderr: a message was lost, doubled or damaged, or nothing came for
 * IDLE_SECONDS.
 *
 * <p>A line "SENDERS MESSAGES BYTES OUTSTANDING" on its input prepares another run in the same,
 * warmed-up virtual machine. It answers "ready", and starts at the next line.
 *
 * <p>With SECONDS, members may crash: the run and the line are those of cpg_bench with SECONDS.
 * -DfailureTimeoutMs=N replaces the timeouts of CONFIG after which a silent member is excluded.
 */
public final class SequencerBench extends ReceiverAdapter {
  /** Longer than any repair that is worth waiting for. */
  private static final int IDLE_SECONDS = 30;
  private static final int ANNOUNCE_MS = 200;

  private static final BlockingQueue<String> INPUT = new LinkedBlockingQueue<>();

  private final int self;
  private final int members;
  private final int senders;
  private final int messages;
  private final int bytes;
  private final Semaphore permits;
  private final boolean[] isReady;
  private final int[] nextSeq;
  private final long[] sentNs;
  private final long[] tookNs;
  private final CountDownLatch whole = new CountDownLatch(1);
  private final CountDownLatch ready;
  private final CountDownLatch done = new CountDownLatch(1);
  private volatile long delivered;
  private long firstNs;
  private long lastNs;
  private long orderHash = 0xcbf29ce484222325L;

  /** Of a run in which members may crash. */
  private static final double MIN_GAP_MS = 10;
  private final int runSeconds;
  private final int intervalMs;
  private final Map<Address, Integer> numbers = new HashMap<>();
  private final boolean[] hasEnded;
  private final boolean[] hasLeft;
  private final boolean[] wasLeft;
  private final List<String> gaps = new ArrayList<>();
  private long misplaced;

  private SequencerBench(String[] args) {
    self = Integer.parseInt(args[1]);
    members = Integer.parseInt(args[2]);
    senders = Integer.parseInt(args[3]);
    messages = Integer.parseInt(args[4]);
    bytes = Integer.parseInt(args[5]);
    int outstanding = Integer.parseInt(args[6]);
    permits = outstanding == 0 ? null : new Semaphore(outstanding);
    isReady = new boolean[members + 1];
    nextSeq = new int[members + 1];
    sentNs = new long[messages + 1];
    tookNs = new long[messages + 1];
    ready = new CountDownLatch(members);
    runSeconds = args.length == 9 ? Integer.parseInt(args[7]) : 0;
    intervalMs = args.length == 9 ? Integer.parseInt(args[8]) : 0;
    hasEnded = new boolean[members + 1];
    hasLeft = new boolean[members + 1];
    wasLeft = new boolean[members + 1];
  }

  public static void main(String[] args) throws Exception {
    if (args.length != 7 && args.length != 9) {
      System.err.println("usage: SequencerBench CONFIG NUMBER MEMBERS SENDERS MESSAGES BYTES"
          + " OUTSTANDING [SECONDS INTERVAL_MS]");
      System.exit(2);
    }
    // The library prints where it is bound; only the result belongs on standard output.
    PrintStream out = System.out;
    System.setOut(new PrintStream(OutputStream.nullOutputStream()));
    new Thread(SequencerBench::readInput).start();
    SequencerBench bench = new SequencerBench(args);
    JChannel channel = new JChannel(args[0]);
    channel.getProtocolStack().getTransport().setMaxBundleSize(Integer.getInteger("bundleBytes"));
    Integer failureTimeoutMs = Integer.getInteger("failureTimeoutMs");
    if (failureTimeoutMs != null) detectorOf(channel).setInterval(failureTimeoutMs / 10);
    channel.setReceiver(bench);
    channel.connect("bench");
    out.println("connected");
    bench.await(bench.whole, "the others did not join");
    bench.announce(channel);
    // Only now, because virtual machines that start together can be silent for longer.
    if (failureTimeoutMs != null) setFailureTimeout(channel, failureTimeoutMs);
    for (;;) {
      bench.run(channel);
      out.println(bench.report());
      System.arraycopy(INPUT.take().split(" "), 0, args, 3, 4);
      bench = new SequencerBench(args);
      channel.setReceiver(bench);
      out.println("ready");
      INPUT.take();
    }
  }

  /** A silent member is suspected after nine tenths of the time, and has the rest to answer. */
  private static void setFailureTimeout(JChannel channel, long ms) {
    detectorOf(channel).setTimeout(ms - ms / 10);
    channel.getProtocolStack().findProtocol("VERIFY_SUSPECT").setValue("timeout", ms / 10);
  }

  private static FD_ALL detectorOf(JChannel channel) {
    return (FD_ALL) channel.getProtocolStack().findProtocol(FD_ALL.class);
  }

  /** Exits at the end of the input, because leaving the cluster properly takes seconds. */
  private static void readInput() {
    try (BufferedReader reader = new BufferedReader(new InputStreamReader(System.in))) {
      for (String line; (line = reader.readLine()) != null;) INPUT.add(line);
    } catch (IOException error) {
      // There is no input any more, which is the end too.
    }
    Runtime.getRuntime().halt(0);
  }

  private void run(JChannel channel) throws Exception {
    if (runSeconds > 0) {
      multicastForSomeTime(channel);
      done.await();
      return;
    }
    // Bundling raises the throughput, but holds a lone message back for 30 ms.
    channel.getProtocolStack().getTransport().setEnableBundling(permits == null);
    if (isSender()) {
      for (int seq = 1; seq <= messages; seq++) {
        if (permits != null) permits.acquire();
        sentNs[seq - 1] = System.nanoTime();
        channel.send(message(seq));
      }
    }
    long before = -1;
    while (!done.await(IDLE_SECONDS, TimeUnit.SECONDS)) {
      if (delivered == before) fail("nothing came; delivered so far " + delivered);
      before = delivered;
    }
  }

  /** Continues even if members leave. The last message has one byte more. */
  private void multicastForSomeTime(JChannel channel) throws Exception {
    long startNs = System.nanoTime();
    for (int seq = 1;; seq++) {
      long sinceMs = (System.nanoTime() - startNs) / 1_000_000;
      if (sinceMs > runSeconds * 1000L) {
        channel.send(new Message(null, null, Arrays.copyOf(message(seq).getBuffer(), bytes + 1)));
        return;
      }
      channel.send(message(seq));
      long earlyMs = (long) seq * intervalMs - sinceMs;
      if (earlyMs > 0) Thread.sleep(earlyMs);
    }
  }

  /** Number 0 in place of a sequence number: this member has the whole view. A member that gets it later drops
   * what comes before, so it is said again until everybody has said it. */
  private void announce(JChannel channel) throws Exception {
    for (int waitedMs = 0; waitedMs < IDLE_SECONDS * 1000; waitedMs += ANNOUNCE_MS) {
      channel.send(message(0));
      if (ready.await(ANNOUNCE_MS, TimeUnit.MILLISECONDS)) return;
    }
    fail("the others did not get ready");
  }

  /** The first member is the sequencer: its own messages would not have to travel. */
  private boolean isSender() {
    return self > members - senders;
  }

  private void await(CountDownLatch latch, String complaint) throws InterruptedException {
    if (!latch.await(IDLE_SECONDS, TimeUnit.SECONDS)) fail(complaint);
  }

  private Message message(int seq) {
    byte[] payload = new byte[bytes];
    writeInt(payload, 0, self);
    writeInt(payload, 4, seq);
    return new Message(null, null, payload);
  }

  @Override
  public synchronized void viewAccepted(View view) {
    List<Address> present = view.getMembers();
    if (present.size() == members) whole.countDown();
    if (runSeconds == 0) return;
    numbers.forEach((address, number) -> {
      hasLeft[number] = !hasEnded[number] && !present.contains(address);
      wasLeft[number] |= hasLeft[number];
    });
    endIfOver();
  }

  private void endIfOver() {
    for (int i = 1; i <= members; i++) {
      if (!hasEnded[i] && !hasLeft[i]) return;
    }
    done.countDown();
  }

  /** Called by one thread at a time: SEQUENCER delivers in one order. */
  @Override
  public synchronized void receive(Message message) {
    long now = System.nanoTime();
    byte[] buffer = message.getRawBuffer();
    int offset = message.getOffset();
    boolean isLast = runSeconds > 0 && message.getLength() == bytes + 1;
    int sender = readInt(buffer, offset);
    int seq = readInt(buffer, offset + 4);
    if (seq == 0) {
      if (!isReady[sender]) ready.countDown();
      isReady[sender] = true;
      numbers.put(message.getSrc(), sender);
      return;
    }
    if (message.getLength() != bytes && !isLast) {
      fail("a message of a wrong size: " + message.getLength());
    }
    // A member that was presumed dead and returns has moved on in the meantime.
    if (seq != nextSeq[sender] + 1 && !wasLeft[sender]) {
      if (runSeconds == 0) fail("message " + sender + ":" + seq + " out of order");
      misplaced++;
    }
    nextSeq[sender] = seq;
    orderHash = ((orderHash ^ sender) * 0x100000001b3L ^ seq) * 0x100000001b3L;
    if (runSeconds > 0) noteGap(now);
    if (delivered == 0) firstNs = now;
    lastNs = now;
    if (runSeconds == 0 && sender == self) {
      tookNs[seq - 1] = now - sentNs[seq - 1];
      if (permits != null) permits.release();
    }
    delivered = delivered + 1;
    if (runSeconds == 0 && delivered == (long) senders * messages) done.countDown();
    if (isLast) {
      hasEnded[sender] = true;
      endIfOver();
    }
  }

  /** Notes the time since the last delivery, if it was long. */
  private void noteGap(long now) {
    double tookMs = (now - lastNs) / 1e6;
    if (delivered == 0 || tookMs < MIN_GAP_MS) return;
    double beganMs = System.currentTimeMillis() - tookMs;
    gaps.add(String.format(Locale.ROOT, "[%.1f,%.1f]", beganMs, tookMs));
  }

  private synchronized String report() {
    double seconds = (lastNs - firstNs) / 1e9;
    String own = "";
    if (runSeconds > 0) {
      List<Integer> left = new ArrayList<>();
      for (int i = 1; i <= members; i++) if (wasLeft[i]) left.add(i);
      own = ",\"misplaced\":" + misplaced + ",\"left\":" + left + ",\"gaps\":[" + String.join(",", gaps) + "]";
    } else if (isSender()) {
      long[] sorted = Arrays.copyOf(tookNs, messages);
      Arrays.sort(sorted);
      own = String.format(Locale.ROOT, ",\"own\":{\"p50\":%.1f,\"p99\":%.1f,\"max\":%.1f}",
          percentile(sorted, 0.5), percentile(sorted, 0.99), percentile(sorted, 1));
    }
    return String.format(Locale.ROOT, "{\"node\":%d,\"delivered\":%d,\"perSecond\":%.0f,\"order\":\"%016x\"%s}",
        self, delivered, seconds > 0 ? (delivered - 1) / seconds : 0, orderHash, own);
  }

  /** By nearest rank, in microseconds. */
  private static double percentile(long[] sorted, double share) {
    int rank = (int) Math.ceil(share * sorted.length);
    return sorted[Math.max(0, rank - 1)] / 1000.0;
  }

  private static void writeInt(byte[] to, int at, int value) {
    for (int i = 0; i < 4; i++) to[at + i] = (byte) (value >>> (24 - 8 * i));
  }

  private static int readInt(byte[] from, int at) {
    int value = 0;
    for (int i = 0; i < 4; i++) value = value << 8 | from[at + i] & 0xff;
    return value;
  }

  private void fail(String reason) {
    System.err.println("SequencerBench: member " + self + ": " + reason);
    Runtime.getRuntime().halt(1);
  }
}
