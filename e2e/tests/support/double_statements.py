"""The statements that the FE double received."""


def statements(w, word):
    with w.double.lock:
        return [s for s in w.double.log if word in s]
