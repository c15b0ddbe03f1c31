/* Tells Callgrind what to count. `simulation/product/metered.py` imports this as `cost_meter`.
 *
 * Only calls through `gateway`, `storage` and `control` are counted, without their calls through
 * `uncounted`. These are C functions so that Callgrind's call graph has each role's total.
 */
#include <Python.h>
#include <valgrind/callgrind.h>

static int is_counting;

/* Call args[0] with the other arguments, while counting or not. */
static PyObject *call(int counts, PyObject *const *args, Py_ssize_t count, PyObject *names) {
    int toggles = counts != is_counting;
    if (toggles) {
        is_counting = counts;
        CALLGRIND_TOGGLE_COLLECT;
    }
    PyObject *result = PyObject_Vectorcall(args[0], args + 1, count - 1, names);
    if (toggles) {
        CALLGRIND_TOGGLE_COLLECT;
        is_counting = !counts;
    }
    return result;
}

#define THROUGH(name, counts)                                                              \
    static PyObject *meter_##name(                                                         \
        PyObject *module, PyObject *const *args, Py_ssize_t count, PyObject *names) {      \
        return call(counts, args, count, names);                                           \
    }

THROUGH(gateway, 1)
THROUGH(storage, 1)
THROUGH(control, 1)
THROUGH(uncounted, 0)

/* Make a callable bind like a method. One written in Python would itself be counted. */
static PyObject *meter_method(PyObject *module, PyObject *callable) {
    return PyInstanceMethod_New(callable);
}

/* Until here, Valgrind runs the program several times as fast. */
static PyObject *meter_start(PyObject *module, PyObject *nothing) {
    CALLGRIND_START_INSTRUMENTATION;
    Py_RETURN_NONE;
}

static PyObject *meter_stop(PyObject *module, PyObject *nothing) {
    CALLGRIND_STOP_INSTRUMENTATION;
    Py_RETURN_NONE;
}

/* Write what was counted since the last dump into a file of its own, under this label. */
static PyObject *meter_dump(PyObject *module, PyObject *label) {
    const char *text = PyUnicode_AsUTF8(label);
    if (text == NULL) {
        return NULL;
    }
    CALLGRIND_DUMP_STATS_AT(text);
    Py_RETURN_NONE;
}

#define FAST(name) {#name, (PyCFunction)(void *)meter_##name, METH_FASTCALL | METH_KEYWORDS, NULL}

static PyMethodDef functions[] = {
    FAST(gateway),
    FAST(storage),
    FAST(control),
    FAST(uncounted),
    {"method", meter_method, METH_O, NULL},
    {"start", meter_start, METH_NOARGS, NULL},
    {"stop", meter_stop, METH_NOARGS, NULL},
    {"dump", meter_dump, METH_O, NULL},
    {NULL, NULL, 0, NULL},
};

static struct PyModuleDef definition = {PyModuleDef_HEAD_INIT, "cost_meter", NULL, -1, functions};

PyMODINIT_FUNC PyInit_cost_meter(void) {
    return PyModule_Create(&definition);
}
