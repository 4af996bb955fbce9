/*
 * Runs a command as if net.core.rmem_max and wmem_max were BYTES. Needs root, and Linux 5.6.
 *
 *   buffer_limit BYTES COMMAND [ARG...]
 *
 * Those sysctls belong to the whole machine, not to a network namespace. So a seccomp filter hands
 * each request for SO_RCVBUF or SO_SNDBUF, of the command and all its descendants, to this process,
 * which applies the limit: see seccomp_unotify(2). That works for any language and runtime. As with
 * the sysctls, TCP's automatic tuning and a privileged SO_RCVBUFFORCE are not limited.
 */

#define _GNU_SOURCE
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

#define LOAD(field) BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, field))
#define SKIP(value, if_equal, otherwise) \
  BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, value, if_equal, otherwise)

static void fail(const char *what) {
  perror(what);
  exit(1);
}

/* Returns the descriptor on which the requests arrive. */
static int install_filter(void) {
  struct sock_filter filter[] = {
      LOAD(nr),
      SKIP(SYS_setsockopt, 0, 6),
      LOAD(args[1]),
      SKIP(SOL_SOCKET, 0, 4),
      LOAD(args[2]),
      SKIP(SO_RCVBUF, 1, 0),
      SKIP(SO_SNDBUF, 0, 1),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
  };
  struct sock_fprog program = {sizeof filter / sizeof *filter, filter};
  int fd = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_NEW_LISTENER, &program);
  if (fd < 0) fail("buffer_limit: seccomp");
  return fd;
}

/* Returns a copy of a thread's descriptor, or -1. */
static int copy_descriptor(int thread, int fd) {
  char path[64], line[256];
  snprintf(path, sizeof path, "/proc/%d/status", thread);
  FILE *status = fopen(path, "r");
  if (status == NULL) return -1;
  int pid = 0;
  while (pid == 0 && fgets(line, sizeof line, status)) sscanf(line, "Tgid: %d", &pid);
  fclose(status);
  int process = syscall(SYS_pidfd_open, pid, 0);
  if (process < 0) return -1;
  int copy = syscall(SYS_pidfd_getfd, process, fd, 0);
  close(process);
  return copy;
}

/* Carries out a request, and returns its error number or 0. */
static int set_buffer(const struct seccomp_notif *request, unsigned limit) {
  unsigned bytes;
  struct iovec ours = {&bytes, sizeof bytes}, theirs = {(void *)request->data.args[3], sizeof bytes};
  if (process_vm_readv(request->pid, &ours, 1, &theirs, 1, 0) != sizeof bytes) return errno;
  if (bytes > limit) bytes = limit;
  int socket = copy_descriptor(request->pid, request->data.args[0]);
  if (socket < 0) return errno;
  /* These ignore the machine's own limit. */
  int option = request->data.args[2] == SO_RCVBUF ? SO_RCVBUFFORCE : SO_SNDBUFFORCE;
  int error = setsockopt(socket, SOL_SOCKET, option, &bytes, sizeof bytes) == 0 ? 0 : errno;
  close(socket);
  return error;
}

static void answer(int listener, unsigned limit) {
  struct seccomp_notif request = {0};
  /* This fails if the caller has been killed meanwhile. */
  if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &request) != 0) return;
  int error = set_buffer(&request, limit);
  /* A program would ignore this, and be measured with the wrong buffers. */
  if (error == EPERM) fail("buffer_limit: setting a socket's buffer");
  struct seccomp_notif_resp response = {.id = request.id, .error = -error};
  ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &response);
}

int main(int count, char **words) {
  if (count < 3) {
    fprintf(stderr, "usage: buffer_limit BYTES COMMAND [ARG...]\n");
    return 2;
  }
  int listener = install_filter();
  pid_t child = fork();
  if (child < 0) fail("buffer_limit: fork");
  if (child == 0) {
    execvp(words[2], words + 2);
    fail(words[2]);
  }
  struct pollfd watched[] = {
      {.fd = listener, .events = POLLIN},
      {.fd = syscall(SYS_pidfd_open, child, 0), .events = POLLIN},
  };
  while (watched[1].revents == 0) {
    if (poll(watched, 2, -1) > 0 && watched[0].revents != 0) answer(listener, atoi(words[1]));
  }
  int status;
  waitpid(child, &status, 0);
  return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}
