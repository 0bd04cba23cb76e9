"""Write the step of the launch script that fills in `habitat.sh/config-from-env`."""

from webhook.inject.annotations.config_from_env import MAX_TYPED_LENGTH, TYPES
from webhook.inject.annotations.supervisor_env import config_variable
from webhook.inject.annotations.variables import MAX_STRING_BYTES
from webhook.inject.scripts import Script

_CONFIG_FORMS = "; ".join(f'form["{name}"] = "{form}"' for name, form in TYPES.items())
_CONFIG_STEP = Script("launch-config.sh")
_CONFIG_PROGRAM = Script("launch-config.awk")
_CONFIG_EXIT_CODE = "78 # EX_CONFIG"
"""The code of sysexits.h. Running pods have its name, too, and would count as outdated without it."""


def config_step(service: str) -> str:
    """Return the lines that fill in the configuration of a service, or end the script with a message.

    They escape each text of `habitat.sh/config-from-env`, check each boolean and number, and fill in the template of
    `inject/annotations/config_from_env.py`.
    """
    config = config_variable(service)
    program = _CONFIG_PROGRAM.render(
        config=config, forms=_CONFIG_FORMS, max_bytes=MAX_STRING_BYTES, max_typed=MAX_TYPED_LENGTH
    )
    return _CONFIG_STEP.render(config=config, program=program.rstrip(), exit_code=_CONFIG_EXIT_CODE)
