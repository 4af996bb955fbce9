/*
 * Unary calls over gRPC, with libnghttp2. Like etcd's own client, it multiplexes all calls to a
 * server on one connection, and writes what is queued together. Only grpc-status 0 is a success.
 */

#include "calls.h"
#include <nghttp2/nghttp2.h>

/* A message begins with a flag for compression, and its length. */
#define PREFIX_BYTES 5
#define BUFFER_BYTES 65536
#define HEADER(name, value) {(uint8_t *)name, (uint8_t *)value, strlen(name), strlen(value), 0}

struct channel {
  /* 0 while it isn't connected. */
  int fd;
  nghttp2_session *session;
  /* Every call that has used it. */
  struct call *calls;
  struct channel *next;
};

static struct channel *channels;

static void finish(struct call *call, bool is_ok) {
  call->is_pending = false;
  on_answer(call, is_ok);
}

static ssize_t read_request(nghttp2_session *session, int32_t stream, uint8_t *buffer, size_t room,
                            uint32_t *flags, nghttp2_data_source *source, void *unused) {
  struct call *call = source->ptr;
  uint8_t prefix[PREFIX_BYTES] = {0};
  uint32_t length = htonl(call->request_bytes);
  memcpy(prefix + 1, &length, sizeof length);
  size_t filled = 0;
  while (filled < room && call->sent_bytes < PREFIX_BYTES) {
    buffer[filled++] = prefix[call->sent_bytes++];
  }
  if (call->sent_bytes < PREFIX_BYTES) return filled;
  size_t offset = call->sent_bytes - PREFIX_BYTES, rest = call->request_bytes - offset;
  size_t bytes = rest < room - filled ? rest : room - filled;
  memcpy(buffer + filled, call->request + offset, bytes);
  call->sent_bytes += bytes;
  if (bytes == rest) *flags |= NGHTTP2_DATA_FLAG_EOF;
  return filled + bytes;
}

static int on_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name,
                     size_t name_bytes, const uint8_t *value, size_t value_bytes, uint8_t flags,
                     void *unused) {
  struct call *call = nghttp2_session_get_stream_user_data(session, frame->hd.stream_id);
  if (strcmp((const char *)name, "grpc-status") == 0) {
    call->is_ok = strcmp((const char *)value, "0") == 0;
  }
  return 0;
}

static int on_data(nghttp2_session *session, uint8_t flags, int32_t stream, const uint8_t *data,
                   size_t bytes, void *unused) {
  struct call *call = nghttp2_session_get_stream_user_data(session, stream);
  if (call->answer_bytes + bytes > ANSWER_BYTES) fail("an answer is too long");
  memcpy(call->answer + call->answer_bytes, data, bytes);
  call->answer_bytes += bytes;
  return 0;
}

static int on_close(nghttp2_session *session, int32_t stream, uint32_t error, void *unused) {
  struct call *call = nghttp2_session_get_stream_user_data(session, stream);
  if (call == NULL) return 0; /* It was never sent, and fails with its connection. */
  bool is_ok = error == 0 && call->is_ok && call->answer_bytes >= PREFIX_BYTES;
  if (is_ok) {
    call->answer_bytes -= PREFIX_BYTES;
    memmove(call->answer, call->answer + PREFIX_BYTES, call->answer_bytes);
  }
  finish(call, is_ok);
  return 0;
}

static bool connect_channel(struct channel *channel, const struct server *server) {
  channel->fd = connect_to(server, channel);
  if (channel->fd == 0) return false;
  nghttp2_session_callbacks *callbacks;
  nghttp2_session_callbacks_new(&callbacks);
  nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
  nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_close);
  nghttp2_session_client_new(&channel->session, callbacks, NULL);
  nghttp2_session_callbacks_del(callbacks);
  nghttp2_submit_settings(channel->session, 0, NULL, 0);
  return true;
}

static void disconnect(struct channel *channel) {
  close(channel->fd);
  channel->fd = 0;
  nghttp2_session_del(channel->session);
  for (struct call *call = channel->calls; call != NULL; call = call->next) {
    if (call->is_pending) finish(call, false);
  }
}

static struct channel *channel_of(struct server *server) {
  if (server->channel == NULL) {
    server->channel = calloc(1, sizeof *server->channel);
    server->channel->next = channels;
    channels = server->channel;
  }
  return server->channel;
}

bool start_call(struct call *call) {
  struct channel *channel = channel_of(call->server);
  if (channel->fd == 0 && !connect_channel(channel, call->server)) return false;
  bool is_new = call->fd == 0;
  if (is_new) {
    call->next = channel->calls;
    channel->calls = call;
  }
  call->fd = channel->fd;
  call->answer_bytes = call->sent_bytes = 0;
  call->is_ok = false;
  nghttp2_nv headers[] = {
      HEADER(":method", "POST"),
      HEADER(":scheme", "http"),
      HEADER(":path", call->path),
      HEADER(":authority", "bench"),
      HEADER("content-type", "application/grpc"),
      HEADER("te", "trailers"),
  };
  nghttp2_data_provider body = {.source.ptr = call, .read_callback = read_request};
  size_t count = sizeof headers / sizeof *headers;
  call->is_pending = nghttp2_submit_request(channel->session, NULL, headers, count, &body, call) > 0;
  return call->is_pending;
}

/* Returns false if the connection has ended. */
static bool flush(struct channel *channel) {
  /* A frame has at most 16 KiB, so the last one fits behind the limit. */
  static uint8_t buffer[2 * BUFFER_BYTES];
  for (;;) {
    const uint8_t *frame;
    ssize_t filled = 0, bytes;
    while (filled < BUFFER_BYTES && (bytes = nghttp2_session_mem_send(channel->session, &frame))) {
      if (bytes < 0) return false;
      memcpy(buffer + filled, frame, bytes);
      filled += bytes;
    }
    if (filled == 0) return true;
    if (send(channel->fd, buffer, filled, MSG_NOSIGNAL) != filled) return false;
  }
}

/* Returns false if the connection has ended. */
static bool receive(struct channel *channel) {
  static uint8_t buffer[BUFFER_BYTES];
  ssize_t bytes = read(channel->fd, buffer, sizeof buffer);
  return bytes > 0 && nghttp2_session_mem_recv(channel->session, buffer, bytes) >= 0;
}

void poll_calls(int timeout_ms) {
  for (struct channel *channel = channels; channel != NULL; channel = channel->next) {
    if (channel->fd != 0 && !flush(channel)) disconnect(channel);
  }
  struct epoll_event events[EVENTS];
  int ready = epoll_wait(epoll, events, EVENTS, timeout_ms);
  for (int i = 0; i < ready; i++) {
    if (!receive(events[i].data.ptr)) disconnect(events[i].data.ptr);
  }
}
