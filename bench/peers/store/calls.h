/* Requests and their answers. A program is linked with one protocol: http.c or grpc.c. */

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#define ANSWER_BYTES 8192
#define EVENTS 64

struct server {
  struct sockaddr_in address;
  /* The connection that all calls share, if the protocol multiplexes. */
  struct channel *channel;
};

/* One request at a time to one server. It starts zeroed, and can be used again once answered. */
struct call {
  struct server *server;
  /* HTTP: the whole request. gRPC: the encoded message for the method at `path`. */
  char *request;
  size_t request_bytes;
  const char *path;
  char answer[ANSWER_BYTES];
  size_t answer_bytes;

  /* The rest belongs to the protocol. */
  int fd;
  size_t sent_bytes;
  bool is_ok, is_pending;
  struct call *next;
};

/* Starts a call, and connects if necessary. Returns false if the server can't be reached. */
bool start_call(struct call *call);

/* Sends what is queued, and handles what `epoll` reports within the timeout (-1: none). */
void poll_calls(int timeout_ms);

/* The program defines these. Every started call ends in `on_answer`, also if its connection ends. */
extern int epoll;
void on_answer(struct call *call, bool is_ok);

static inline void fail(const char *what) {
  fprintf(stderr, "%s\n", what);
  exit(1);
}

/* Parses ADDRESS:PORT, and overwrites the colon. */
static inline struct server parse_server(char *text) {
  struct server server = {.address.sin_family = AF_INET};
  char *colon = strchr(text, ':');
  if (colon == NULL) fail("a server must be ADDRESS:PORT");
  *colon = 0;
  if (inet_pton(AF_INET, text, &server.address.sin_addr) != 1) fail("not an IPv4 address");
  server.address.sin_port = htons(atoi(colon + 1));
  return server;
}

/* Returns a blocking socket whose events carry `owner`, or 0 if nobody listens. */
static inline int connect_to(const struct server *server, void *owner) {
  int fd = socket(AF_INET, SOCK_STREAM, 0), one = 1;
  if (fd < 0) fail("too many connections");
  if (connect(fd, (const void *)&server->address, sizeof server->address) != 0) {
    close(fd);
    return 0;
  }
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
  struct epoll_event event = {.events = EPOLLIN, .data.ptr = owner};
  epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &event);
  return fd;
}
