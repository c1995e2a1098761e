"""Signs the objects that ranks exchange, with a secret that only this launch's ranks know.

PyTorch pickles them, and loading a pickle executes code. Any user who reaches a rank's port could
otherwise send one.
"""

import hmac
import pickle
from typing import IO, Any

from torch.distributed import distributed_c10d

_DIGEST, _DIGEST_BYTES = "sha256", 32


def require_signatures(secret: bytes) -> None:
    """Applies to all object collectives of this process, also those inside PyTorch."""

    class Pickler:
        def __init__(self, file: IO[bytes]) -> None:
            self._file = file

        def dump(self, value: Any) -> None:
            data = pickle.dumps(value)
            self._file.write(hmac.digest(secret, data, _DIGEST))
            self._file.write(data)

    class Unpickler:
        def __init__(self, file: IO[bytes]) -> None:
            self._file = file

        def load(self) -> Any:
            signature, data = self._file.read(_DIGEST_BYTES), self._file.read()
            if not hmac.compare_digest(signature, hmac.digest(secret, data, _DIGEST)):
                raise pickle.UnpicklingError(
                    "a process that is not one of the ranks sent an object"
                )
            return pickle.loads(data)

    # PyTorch looks these two names up for each object.
    for name, replacement in (("_pickler", Pickler), ("_unpickler", Unpickler)):
        if not hasattr(distributed_c10d, name):
            raise RuntimeError("this version of PyTorch cannot sign the ranks' objects")
        setattr(distributed_c10d, name, replacement)
