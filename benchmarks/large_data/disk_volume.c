/* Makes a local disk answer like a cloud volume, for the processes that have this in LD_PRELOAD.
 *
 * STATOR_BENCH_VOLUME names a file that holds one `struct volume`. All those processes map it, and
 * so does disk_volume.py, which sets the delay and reads the counts while they run.
 *
 * A read of a table file is delayed unless the page cache has all of it. Delays overlap, as on a
 * volume with a deep queue. What the kernel reads ahead comes at the local disk's speed.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define CACHESTAT 451 /* the number of that system call, which older headers lack */

struct volume {
    _Atomic int64_t delay_microseconds;
    _Atomic int64_t reads_to_hang; /* so many of the next reads hang, while `is_hanging` is set */
    _Atomic int64_t is_hanging;
    _Atomic int64_t bytes_read;
};

static struct volume *volume;

__attribute__((constructor)) static void map_volume(void) {
    const char *path = getenv("STATOR_BENCH_VOLUME");
    int file = path ? open(path, O_RDWR | O_CLOEXEC) : -1;
    volume = mmap(NULL, sizeof *volume, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (volume == MAP_FAILED) { /* To go on would report a warm volume as cold. */
        perror("STATOR_BENCH_VOLUME");
        _exit(1);
    }
    close(file);
}

static int is_table_file(int file) {
    char name[32], target[4096];
    snprintf(name, sizeof name, "/proc/self/fd/%d", file);
    ssize_t length = readlink(name, target, sizeof target - 1);
    target[length < 0 ? 0 : length] = '\0';
    const char *ending = strrchr(target, '.'); /* An open view may outlive a file's name. */
    return ending && (!strcmp(ending, ".sst") || !strcmp(ending, ".sst (deleted)"));
}

static void pause_for(int64_t microseconds) {
    struct timespec left = {microseconds / 1000000, microseconds % 1000000 * 1000};
    while (microseconds && nanosleep(&left, &left)) {
    }
}

static void wait_for_volume(void) {
    if (volume->reads_to_hang > 0 && volume->reads_to_hang-- > 0) {
        while (volume->is_hanging) pause_for(1000);
    }
    pause_for(volume->delay_microseconds);
}

/* Asks without reading, for a read would bring the pages in. Before Linux 6.5 that takes a mapping,
 * which costs more CPU time than the read. */
static int is_cached(int file, off_t start, size_t count) {
    size_t page = (size_t)getpagesize(), before = (size_t)start % page, size = before + count;
    uint64_t range[2] = {(uint64_t)start, count}, pages[5]; /* the first: those that are cached */
    if (!syscall(CACHESTAT, file, range, pages, 0)) return pages[0] * page >= size;
    unsigned char has[size / page + 1];
    void *mapped = mmap(NULL, size, PROT_READ, MAP_SHARED, file, start - (off_t)before);
    if (mapped == MAP_FAILED) return 0;
    int found = !mincore(mapped, size, has);
    munmap(mapped, size);
    for (size_t at = 0; found && at * page < size; at++) found = has[at] & 1;
    return found;
}

static int must_wait(int file, off_t start, size_t count) {
    int is_slow = volume->delay_microseconds || volume->is_hanging;
    return is_slow && !is_cached(file, start, count) && is_table_file(file);
}

ssize_t pread(int file, void *buffer, size_t count, off_t start) {
    if (must_wait(file, start, count)) wait_for_volume();
    ssize_t length = syscall(SYS_pread64, file, buffer, count, start);
    if (length > 0 && is_table_file(file)) volume->bytes_read += length;
    return length;
}

ssize_t pread64(int file, void *buffer, size_t count, off64_t start) {
    return pread(file, buffer, count, start);
}

/* The kernel would begin the read that it refuses, and the local disk would answer too soon. */
ssize_t preadv64v2(int file, const struct iovec *parts, int count, off64_t start, int flags) {
    if (flags & RWF_NOWAIT && count == 1 && must_wait(file, start, parts->iov_len)) {
        errno = EAGAIN;
        return -1;
    }
    return syscall(SYS_preadv2, file, parts, count, start, 0, flags);
}
