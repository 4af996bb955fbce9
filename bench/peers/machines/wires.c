/*
 * A switch, with a cable to each of some machines: processes with network namespaces of their own.
 *
 *   wires MACHINES BOTTLENECKS PID... {KBIT_PER_S QUEUE_BYTES}... {DELAY_US JITTER_US LOSS_PPM
 *         BOTTLENECK}...
 *
 * Gives each namespace an interface eth0, and says "ready". The links come in the order 1 to 1, 1 to 2
 * and so on. On its way from one machine to another, a frame first passes a bottleneck, by its number,
 * or 0 for none: it waits for those before it, or is lost if they take up the whole queue. Of those
 * that pass, LOSS_PPM in a million are lost. The others take DELAY_US microseconds, give or take up to
 * JITTER_US, with which they may overtake each other. (This is what `tc netem` does, which not every
 * kernel has.) At SIGUSR1 it prints for each bottleneck how many bytes of TCP have passed it, and how
 * many others. A line "FROM TO DELAY_US JITTER_US LOSS_PPM" on its input changes a link; it answers
 * "changed", and the next line must wait for that.
 *
 * The interfaces have the offloads of a network card, for TCP and UDP alike. A batch of packets that
 * the sender's card would segment (TSO, USO) and the receiver would coalesce (GRO) travels as one frame
 * with one delay, as in `tc netem`; the kernel still limits each packet to the MTU. Loss and queues
 * must act on single packets, so a machine with such a link gets no offloads.
 *
 * It runs with real-time priority, as a network doesn't wait for processors. Ends when it is killed.
 */

#define _GNU_SOURCE
#include <fcntl.h>
#include <inttypes.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <linux/virtio_net.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

#define MAX_PORTS 64
/* Each frame begins with this header, which describes its offloads. */
#define HEADER_BYTES ((ssize_t)sizeof(struct virtio_net_hdr))
/* The largest batch, with all headers. */
#define MAX_FRAME (65536 + 64)
/* So many frames may be on their way; more are lost. */
#define MAX_FRAMES (1 << 18)
/* Frames from one machine before the next one's are looked at. */
#define BURST 32
#define ADDRESS_BYTES 6
/* Where the headers of Ethernet and IPv4 say what is in them. */
#define DESTINATION_AT HEADER_BYTES
#define SOURCE_AT (HEADER_BYTES + ADDRESS_BYTES)
#define ETHERTYPE_AT (HEADER_BYTES + 12)
#define PROTOCOL_AT (HEADER_BYTES + 23)

/* Headers before Linux 6.2 lack these. */
#ifndef TUN_F_USO4
#define TUN_F_USO4 0x20
#define TUN_F_USO6 0x40
#endif

struct bottleneck {
  uint64_t kbit_per_s, queue_bytes;
  /* When the last frame in the queue will have passed. */
  uint64_t free_ns;
  uint64_t tcp_bytes, other_bytes;
};

struct link {
  uint64_t delay_ns, jitter_ns, loss_ppm;
  struct bottleneck *bottleneck;
};

struct frame {
  ssize_t length;
  int to;
  uint8_t bytes[];
};

/* Those on their way are a heap: the first one is due first. */
struct place {
  uint64_t due_ns;
  struct frame *frame;
};

/* The standard input follows the last port. */
static struct pollfd ports[MAX_PORTS + 1];
static uint8_t addresses[MAX_PORTS][ADDRESS_BYTES];
static int port_count;
static struct link links[MAX_PORTS][MAX_PORTS];
static struct place places[MAX_FRAMES];
static uint32_t under_way;
static volatile sig_atomic_t is_asked;

static void fail(const char *what) {
  perror(what);
  exit(1);
}

static uint64_t now_ns(void) {
  struct timespec t;
  clock_gettime(CLOCK_MONOTONIC, &t);
  return (uint64_t)t.tv_sec * 1000000000u + (uint64_t)t.tv_nsec;
}

/* xorshift64*: a number below `limit`. */
static uint64_t random_below(uint64_t limit) {
  static uint64_t state = 88172645463325252u;
  state ^= state >> 12;
  state ^= state << 25;
  state ^= state >> 27;
  return (state * 2685821657736338717u >> 11) % limit;
}

/* The interface belongs to the namespace in which the device is opened. */
static int plug_in(const char *pid) {
  char path[64];
  struct ifreq request = {.ifr_name = "eth0", .ifr_flags = IFF_TAP | IFF_NO_PI | IFF_VNET_HDR};
  snprintf(path, sizeof path, "/proc/%s/ns/net", pid);
  int namespace = open(path, O_RDONLY);
  if (namespace < 0 || setns(namespace, CLONE_NEWNET) != 0) fail(path);
  close(namespace);
  int port = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
  if (port < 0 || ioctl(port, TUNSETIFF, &request) != 0) fail("/dev/net/tun");
  return port;
}

static void enable_offloads(int from) {
  for (int to = 0; to < port_count; to++) {
    if (links[from][to].loss_ppm > 0 || links[from][to].bottleneck != NULL) return;
  }
  unsigned long offloads = TUN_F_CSUM | TUN_F_TSO4 | TUN_F_TSO6 | TUN_F_USO4 | TUN_F_USO6;
  /* A kernel that can't offload UDP refuses all of them, so that TCP has no advantage. */
  if (ioctl(ports[from].fd, TUNSETOFFLOAD, offloads) != 0) perror("wires: no offloads");
}

static void put_under_way(const uint8_t *bytes, ssize_t length, int to, uint64_t due_ns) {
  if (under_way == MAX_FRAMES) return;
  uint32_t i = under_way++;
  struct frame *frame = malloc(sizeof *frame + (size_t)length);
  if (frame == NULL) fail("malloc");
  frame->length = length;
  frame->to = to;
  memcpy(frame->bytes, bytes, (size_t)length);
  for (; i > 0 && places[(i - 1) / 2].due_ns > due_ns; i = (i - 1) / 2) {
    places[i] = places[(i - 1) / 2];
  }
  places[i] = (struct place){due_ns, frame};
}

/* To its machine, which refuses it if it is down. */
static void deliver_first(void) {
  struct frame *frame = places[0].frame;
  struct place last = places[--under_way];
  uint32_t i = 0;
  if (write(ports[frame->to].fd, frame->bytes, (size_t)frame->length) < 0) { /* It is lost. */ }
  for (;;) {
    uint32_t child = 2 * i + 1;
    if (child + 1 < under_way && places[child + 1].due_ns < places[child].due_ns) child++;
    if (child >= under_way || places[child].due_ns >= last.due_ns) break;
    places[i] = places[child];
    i = child;
  }
  places[i] = last;
  free(frame);
}

/* When a frame that comes now has passed; 0 if it finds no place in the queue. */
static uint64_t pass(struct bottleneck *bottleneck, const uint8_t *bytes, ssize_t length) {
  uint64_t now = now_ns();
  if (bottleneck == NULL) return now;
  length -= HEADER_BYTES;
  if (bottleneck->free_ns < now) bottleneck->free_ns = now;
  uint64_t queued = (bottleneck->free_ns - now) * bottleneck->kbit_per_s / 8000000u;
  if (queued + (uint64_t)length > bottleneck->queue_bytes) return 0;
  int is_tcp = bytes[ETHERTYPE_AT] == 8 && bytes[ETHERTYPE_AT + 1] == 0 && bytes[PROTOCOL_AT] == 6;
  *(is_tcp ? &bottleneck->tcp_bytes : &bottleneck->other_bytes) += (uint64_t)length;
  return bottleneck->free_ns += (uint64_t)length * 8000000u / bottleneck->kbit_per_s;
}

static void send_frame(int from, int to, const uint8_t *bytes, ssize_t length) {
  struct link *link = &links[from][to];
  uint64_t passed_ns = pass(link->bottleneck, bytes, length);
  if (passed_ns == 0 || random_below(1000000) < link->loss_ppm) return;
  uint64_t jitter_ns = random_below(2 * link->jitter_ns + 1);
  put_under_way(bytes, length, to, passed_ns + link->delay_ns - link->jitter_ns + jitter_ns);
}

/* To the machine that has its address, or to all others. */
static void switch_frame(int from, const uint8_t *bytes, ssize_t length) {
  int to = -1;
  memcpy(addresses[from], bytes + SOURCE_AT, ADDRESS_BYTES);
  for (int i = 0; i < port_count; i++) {
    if (memcmp(bytes + DESTINATION_AT, addresses[i], ADDRESS_BYTES) == 0) to = i;
  }
  for (int i = 0; i < port_count; i++) {
    if (i != from && (to < 0 || i == to)) send_frame(from, i, bytes, length);
  }
}

static void change_link(void) {
  char line[128] = {0};
  int from, to;
  uint64_t delay_us, jitter_us, loss_ppm;
  if (read(STDIN_FILENO, line, sizeof line - 1) <= 0) {
    ports[port_count].fd = -1;
    return;
  }
  int fields = sscanf(line, "%d %d %" SCNu64 " %" SCNu64 " %" SCNu64, &from, &to, &delay_us,
                      &jitter_us, &loss_ppm);
  if (fields != 5 || from < 1 || from > port_count || to < 1 || to > port_count) fail(line);
  struct link *link = &links[from - 1][to - 1];
  link->delay_ns = delay_us * 1000;
  link->jitter_ns = jitter_us * 1000;
  link->loss_ppm = loss_ppm;
  printf("changed\n");
  fflush(stdout);
}

static void on_question(int number) {
  (void)number;
  is_asked = 1;
}

int main(int argc, char **argv) {
  int count = argc < 3 ? 0 : atoi(argv[1]), bottleneck_count = argc < 3 ? 0 : atoi(argv[2]);
  if (count < 1 || count > MAX_PORTS || bottleneck_count < 0 ||
      argc != 3 + count + 2 * bottleneck_count + 4 * count * count) {
    fprintf(stderr, "usage: wires MACHINES BOTTLENECKS PID... {KBIT_PER_S QUEUE_BYTES}..."
                    " {DELAY_US JITTER_US LOSS_PPM BOTTLENECK}...\n");
    return 2;
  }
  char **next = argv + 3;
  while (port_count < count) {
    ports[port_count++] = (struct pollfd){.fd = plug_in(*next++), .events = POLLIN};
  }
  ports[port_count] = (struct pollfd){.fd = STDIN_FILENO, .events = POLLIN};
  struct bottleneck *bottlenecks = calloc((size_t)bottleneck_count + 1, sizeof *bottlenecks);
  for (int i = 0; i < bottleneck_count; i++) {
    bottlenecks[i].kbit_per_s = strtoull(*next++, NULL, 10);
    bottlenecks[i].queue_bytes = strtoull(*next++, NULL, 10);
  }
  for (int i = 0; i < count * count; i++) {
    struct link *link = &links[i / count][i % count];
    link->delay_ns = strtoull(*next++, NULL, 10) * 1000;
    link->jitter_ns = strtoull(*next++, NULL, 10) * 1000;
    link->loss_ppm = strtoull(*next++, NULL, 10);
    int number = atoi(*next++);
    link->bottleneck = number == 0 ? NULL : &bottlenecks[number - 1];
  }
  for (int i = 0; i < count; i++) enable_offloads(i);
  struct sched_param priority = {sched_get_priority_max(SCHED_FIFO)};
  if (sched_setscheduler(0, SCHED_FIFO, &priority) != 0) fail("real-time priority");
  prctl(PR_SET_TIMERSLACK, 1);
  signal(SIGUSR1, on_question);
  printf("ready\n");
  fflush(stdout);
  for (;;) {
    uint64_t now = now_ns();
    while (under_way > 0 && places[0].due_ns <= now) deliver_first();
    if (is_asked) {
      is_asked = 0;
      for (int i = 0; i < bottleneck_count; i++) {
        printf("%" PRIu64 " %" PRIu64 " ", bottlenecks[i].tcp_bytes, bottlenecks[i].other_bytes);
      }
      printf("\n");
      fflush(stdout);
    }
    uint64_t wait_ns = under_way == 0 ? 1000000000u : places[0].due_ns - now;
    struct timespec wait = {(time_t)(wait_ns / 1000000000u), (long)(wait_ns % 1000000000u)};
    if (ppoll(ports, (nfds_t)port_count + 1, &wait, NULL) <= 0) continue;
    if (ports[port_count].revents != 0) change_link();
    for (int i = 0; i < port_count; i++) {
      /* The machine is gone; a closed port is not looked at again. */
      if (ports[i].revents & POLLERR) ports[i].fd = -1;
      if (!(ports[i].revents & POLLIN)) continue;
      for (int n = 0; n < BURST; n++) {
        uint8_t bytes[MAX_FRAME];
        ssize_t length = read(ports[i].fd, bytes, MAX_FRAME);
        if (length < ETHERTYPE_AT) break;
        switch_frame(i, bytes, length);
      }
    }
  }
}
