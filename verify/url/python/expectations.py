from contextlib import contextmanager


def expect_equal(found, expected):
    if found != expected:
        raise AssertionError(f"expected {expected!r}, found {found!r}")


@contextmanager
def expect_error(text):
    """The block must raise an error whose message contains the text."""
    try:
        yield
    except Exception as error:
        if text not in str(error):
            raise
    else:
        raise AssertionError(f"expected an error with {text!r}")
