/*
 * Makes gRPC calls for a driver, one at a time. Link it with ../store/grpc.c.
 *
 *   relay ADDRESS:PORT
 *
 * For each line "PATH MESSAGE" of its input, it prints the answer on a line. Messages are in hex.
 */

#include "../store/calls.h"

int epoll;

void on_answer(struct call *call, bool is_ok) {
  if (!is_ok) fail("relay: a call failed");
  for (size_t i = 0; i < call->answer_bytes; i++) printf("%02x", (unsigned char)call->answer[i]);
  printf("\n");
  fflush(stdout);
}

int main(int count, char **words) {
  if (count != 2) fail("usage: relay ADDRESS:PORT");
  epoll = epoll_create1(0);
  struct server server = parse_server(words[1]);
  char path[256], hex[1024], request[sizeof hex / 2];
  struct call call = {.server = &server, .path = path, .request = request};
  while (scanf("%255s %1023s", path, hex) == 2) {
    call.request_bytes = strlen(hex) / 2;
    for (size_t i = 0; i < call.request_bytes; i++) sscanf(hex + 2 * i, "%2hhx", &request[i]);
    if (!start_call(&call)) fail("relay: nobody listens");
    while (call.is_pending) poll_calls(-1);
  }
}
