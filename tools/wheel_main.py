"""The wheel's commands. Each replaces the Python process with a program of the package."""
import os
import signal
import sys


def main() -> None:
    command = os.path.basename(sys.argv[0])
    directory = os.path.join(os.path.dirname(__file__), "lib")
    program = command if command in os.listdir(directory) else "roost"
    # Python ignores these signals, and the program would inherit that.
    for number in (signal.SIGPIPE, signal.SIGXFSZ):
        signal.signal(number, signal.SIG_DFL)
    os.execv(os.path.join(directory, program), [command if command == "kubectl-roost" else program, *sys.argv[1:]])


if __name__ == "__main__":
    main()
