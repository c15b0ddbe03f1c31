/* Makes a local disk answer like a cloud volume, for the processes that have this in LD_PRELOAD.
 *
 * STATOR_BENCH_VOLUME names a file that holds one `struct volume`. All those processes map it, and
 * so does disk_volume.py, which sets the delay and reads the counts while they run.
 *
 * Every read of a table file is delayed, as if the page cache held none of them, so the volume stays
 * cold however long it is read. Delays overlap, as on a volume with a deep queue. Only `readahead`
 * spares a read its delay: it is delayed once itself, and each of its bytes is then free once.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

struct volume {
    _Atomic int64_t delay_microseconds;
    _Atomic int64_t reads_to_hang; /* so many of the next reads hang, while `is_hanging` is set */
    _Atomic int64_t is_hanging;
    _Atomic int64_t bytes_read;
};

/* What was read ahead and has not been read since. The oldest is forgotten first. */
enum { WINDOWS = 64 };
static struct window {
    int file;
    off_t start, end;
} windows[WINDOWS];
static unsigned next_window;
static pthread_mutex_t windows_lock = PTHREAD_MUTEX_INITIALIZER;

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

static int take_from_window(int file, off_t start, off_t end) {
    int found = 0;
    pthread_mutex_lock(&windows_lock);
    for (struct window *each = windows; each < windows + WINDOWS; each++) {
        if (each->file == file && each->start <= start && start < each->end) {
            found |= end <= each->end;
            each->start = end;
        }
    }
    pthread_mutex_unlock(&windows_lock);
    return found;
}

ssize_t readahead(int file, off64_t start, size_t count) {
    if (is_table_file(file)) {
        wait_for_volume();
        pthread_mutex_lock(&windows_lock);
        windows[next_window++ % WINDOWS] = (struct window){file, start, start + (off_t)count};
        pthread_mutex_unlock(&windows_lock);
    }
    return syscall(SYS_readahead, file, start, count);
}

ssize_t pread(int file, void *buffer, size_t count, off_t start) {
    int counts = is_table_file(file);
    if (counts && !take_from_window(file, start, start + (off_t)count)) wait_for_volume();
    ssize_t length = syscall(SYS_pread64, file, buffer, count, start);
    if (counts && length > 0) volume->bytes_read += length;
    return length;
}

ssize_t pread64(int file, void *buffer, size_t count, off64_t start) {
    return pread(file, buffer, count, start);
}
