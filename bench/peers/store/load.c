/*
 * A load generator, for the protocol that it is linked with.
 *
 *   load closed CLIENTS    SECONDS KEYS PATH ADDRESS:PORT...   < REQUEST
 *   load open   PER_SECOND SECONDS KEYS PATH ADDRESS:PORT...   < REQUEST
 *
 * The requests are spread over the servers. All are the same, except that eight digits, which count
 * through KEYS numbers, replace ######## in them. PATH is the method, for gRPC.
 *
 * In a closed loop, each client has one request outstanding, and any failure is an error. After a
 * warm-up it counts the answers, and prints their rate, their latency and its own CPU time as JSON.
 *
 * In an open loop, requests arrive as a Poisson process, whether or not earlier ones are answered.
 * It prints a line of JSON for each: when it was sent, in milliseconds since the epoch, and its
 * latency, which is null if it failed or was still unanswered at the end.
 */

#define _GNU_SOURCE
#include "calls.h"
#include <math.h>
#include <time.h>

#define WARM_UP_S 0.5
/* How much longer a closed loop waits if it has had no answer yet. */
#define STALL_S 20.0
/* How long an open loop waits for the last answers. */
#define DRAIN_S 1.0
/* In an open loop, a request fails if this many are outstanding. */
#define OUTSTANDING_MAX 900
#define REQUEST_BYTES_MAX 1000000
#define ANSWERS_MAX 10000000
#define KEY_DIGITS 8

struct client {
  /* First, so that a call is its client. */
  struct call call;
  double sent_s;
};

int epoll;

static char request[REQUEST_BYTES_MAX];
static size_t request_bytes, key_offset;
static unsigned key_count;
static struct client *clients;
static int client_count, server_count;
static bool is_open_loop;

/* The latencies of a closed loop, in milliseconds. */
static float latencies[ANSWERS_MAX];
static int answers;

static double seconds_of(clockid_t clock) {
  struct timespec time;
  clock_gettime(clock, &time);
  return time.tv_sec + time.tv_nsec / 1e9;
}

static double now(void) {
  return seconds_of(CLOCK_MONOTONIC);
}

static void print_sample(double sent_s, bool is_ok) {
  double latency_ms = 1000 * (now() - sent_s);
  printf("{\"sentAtMs\":%.1f,", 1000 * seconds_of(CLOCK_REALTIME) - latency_ms);
  printf(is_ok ? "\"latencyMs\":%.3f}\n" : "\"latencyMs\":null}\n", latency_ms);
  fflush(stdout);
}

static void ask(struct client *client) {
  static unsigned number;
  struct call *call = &client->call;
  if (call->request == NULL) call->request = memcpy(malloc(request_bytes), request, request_bytes);
  char key[16];
  snprintf(key, sizeof key, "%0*u", KEY_DIGITS, number++ % key_count);
  memcpy(call->request + key_offset, key, KEY_DIGITS);
  client->sent_s = now();
  if (!start_call(call)) on_answer(call, false);
}

void on_answer(struct call *call, bool is_ok) {
  struct client *client = (struct client *)call;
  if (is_open_loop) return print_sample(client->sent_s, is_ok);
  if (!is_ok) fail("load: a request failed");
  if (answers == ANSWERS_MAX) fail("load: too many answers");
  latencies[answers++] = 1000 * (now() - client->sent_s);
  ask(client);
}

static void poll_until(double end_s) {
  for (double left_s; (left_s = end_s - now()) > 0;) poll_calls(ceil(1000 * left_s));
}

static int compare(const void *a, const void *b) {
  float difference = *(const float *)a - *(const float *)b;
  return (difference > 0) - (difference < 0);
}

static void run_closed_loop(double seconds) {
  for (int i = 0; i < client_count; i++) ask(&clients[i]);
  poll_until(now() + WARM_UP_S);
  answers = 0;
  double begin_s = now(), cpu_before_s = seconds_of(CLOCK_PROCESS_CPUTIME_ID);
  poll_until(begin_s + seconds);
  while (answers == 0 && now() < begin_s + seconds + STALL_S) poll_calls(100);
  double took_s = now() - begin_s, cpu_s = seconds_of(CLOCK_PROCESS_CPUTIME_ID) - cpu_before_s;
  if (answers == 0) fail("load: no answers");
  qsort(latencies, answers, sizeof *latencies, compare);
  printf("{\"perSecond\":%.0f,\"p50Ms\":%.3f,\"p99Ms\":%.3f,\"cpuUs\":%.1f}\n", answers / took_s,
         latencies[answers / 2], latencies[answers * 99L / 100], 1e6 * cpu_s / answers);
}

static void ask_with_idle_client(int server) {
  for (int i = server; i < client_count; i += server_count) {
    if (!clients[i].call.is_pending) return ask(&clients[i]);
  }
  print_sample(now(), false);
}

static void run_open_loop(double per_second, double seconds) {
  srand48(getpid());
  double due_s = now(), end_s = due_s + seconds;
  for (int n = 0; due_s < end_s; n++) {
    poll_until(due_s);
    ask_with_idle_client(n % server_count);
    poll_calls(0);
    due_s -= log(1 - drand48()) / per_second;
  }
  poll_until(end_s + DRAIN_S);
  for (int i = 0; i < client_count; i++) {
    if (clients[i].call.is_pending) print_sample(clients[i].sent_s, false);
  }
}

int main(int count, char **words) {
  if (count < 7) fail("usage: load closed|open AMOUNT SECONDS KEYS PATH ADDRESS:PORT... < REQUEST");
  is_open_loop = strcmp(words[1], "open") == 0;
  key_count = atoi(words[4]);
  request_bytes = fread(request, 1, sizeof request, stdin);
  char *key = memmem(request, request_bytes, "########", KEY_DIGITS);
  if (key == NULL) fail("load: the request has no ########");
  key_offset = key - request;

  epoll = epoll_create1(0);
  server_count = count - 6;
  struct server *servers = calloc(server_count, sizeof *servers);
  for (int i = 0; i < server_count; i++) servers[i] = parse_server(words[6 + i]);
  client_count = is_open_loop ? OUTSTANDING_MAX : atoi(words[2]);
  clients = calloc(client_count, sizeof *clients);
  for (int i = 0; i < client_count; i++) {
    clients[i].call.server = &servers[i % server_count];
    clients[i].call.request_bytes = request_bytes;
    clients[i].call.path = words[5];
  }

  if (is_open_loop) run_open_loop(atof(words[2]), atof(words[3]));
  else run_closed_loop(atof(words[3]));
}
