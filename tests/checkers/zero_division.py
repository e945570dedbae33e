"""What this version of Python says when integers are divided by zero."""

import operator


def message_of(operation):
    try:
        return operation(1, 0)
    except ZeroDivisionError as error:
        return str(error)


DIVIDED, MODULO = map(message_of, (operator.floordiv, operator.mod))
