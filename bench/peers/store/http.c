/* Calls over HTTP/1.1, each on a persistent connection of its own. Only 2xx is a success. */

#define _GNU_SOURCE
#include "calls.h"

static void disconnect(struct call *call) {
  close(call->fd);
  call->fd = 0;
}

bool start_call(struct call *call) {
  if (call->fd == 0) call->fd = connect_to(call->server, call);
  if (call->fd == 0) return false;
  call->answer_bytes = 0;
  ssize_t sent = send(call->fd, call->request, call->request_bytes, MSG_NOSIGNAL);
  call->is_pending = sent == (ssize_t)call->request_bytes;
  if (!call->is_pending) disconnect(call);
  return call->is_pending;
}

static bool is_complete(const struct call *call) {
  const char *end = strstr(call->answer, "\r\n\r\n");
  if (end == NULL) return false;
  const char *header = strcasestr(call->answer, "\r\ncontent-length:");
  size_t body_bytes = header != NULL && header < end ? atoi(header + 17) : 0;
  return call->answer_bytes >= end + 4 - call->answer + body_bytes;
}

static void receive(struct call *call) {
  size_t room = ANSWER_BYTES - 1 - call->answer_bytes;
  ssize_t bytes = read(call->fd, call->answer + call->answer_bytes, room);
  if (bytes <= 0) {
    disconnect(call);
  } else {
    call->answer_bytes += bytes;
    call->answer[call->answer_bytes] = 0;
    if (!is_complete(call)) return;
  }
  if (!call->is_pending) return;
  call->is_pending = false;
  on_answer(call, bytes > 0 && call->answer[9] == '2');
}

void poll_calls(int timeout_ms) {
  struct epoll_event events[EVENTS];
  int ready = epoll_wait(epoll, events, EVENTS, timeout_ms);
  for (int i = 0; i < ready; i++) receive(events[i].data.ptr);
}
