"""Write the step of the launch script that puts the values of `habitat.sh/config-from-env` into the configuration.

It escapes each text, checks each boolean and number, and fills in the template of
`inject/annotations/config_from_env.py`.
"""

from webhook.inject.annotations.config_from_env import MAX_TYPED_LENGTH, TYPES
from webhook.inject.annotations.consistency import config_variable
from webhook.inject.annotations.variables import MAX_STRING_BYTES
from webhook.inject.scripts import Script

_FORMS = "; ".join(f'form["{name}"] = "{form}"' for name, form in TYPES.items())
_STEP = Script("launch-config.sh")
_PROGRAM = Script("launch-config.awk")

_EXIT_CODE = "78 # EX_CONFIG"
"""The code of sysexits.h. Running pods have its name, too, and would count as outdated without it."""


def step(service: str) -> str:
    """Return the lines that fill in the configuration of a service, or end the script with a message."""
    config = config_variable(service)
    program = _PROGRAM.render(config=config, forms=_FORMS, max_bytes=MAX_STRING_BYTES, max_typed=MAX_TYPED_LENGTH)
    return _STEP.render(config=config, program=program.rstrip(), exit_code=_EXIT_CODE)
