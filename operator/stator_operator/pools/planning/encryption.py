"""What a StoragePool's status says of encryption: whether all is encrypted, and all keys answer."""

from __future__ import annotations

from stator_operator.kubernetes.conditions import Condition
from stator_operator.pools.observation import ObservedKeys, ObservedPool
from stator_operator.resources.storage_pool import Pool

# What a process says at its end where it lacks the default key.
LOCKED = "cannot be opened with this key"
NOT_ASKED = "no supervisor with a key answers"
# What the supervisor says of a pod that has not been restarted with the keys yet.
WITHOUT_KEY = "runs without a key"


def encryption_conditions(pool: Pool, observed: ObservedPool) -> tuple[Condition, ...]:
    if pool.encryption is None:
        return ()
    return _encrypted(pool, observed, observed.keys), _available(observed, observed.keys)


def _encrypted(pool: Pool, observed: ObservedPool, keys: ObservedKeys | None) -> Condition:
    if keys is None:
        return Condition("Encrypted", None, "NotAsked", NOT_ASKED)
    if keys.left:
        return Condition("Encrypted", False, "Encrypting", "; ".join(keys.left))
    # The volume of a pod that does not report may be plain, or need an older key.
    heard = [each for each in observed.nodes or () if each.is_heard]
    if len(heard) < max(len(observed.pods), pool.pods):
        return Condition("Encrypted", None, "NotAsked", "not every storage pod is heard")
    return Condition("Encrypted", True, "AllEncrypted", f"in use are {'; '.join(keys.versions)}")


def _available(observed: ObservedPool, keys: ObservedKeys | None) -> Condition:
    pods = (*observed.supervisors.pods, *observed.pods)
    away = [f"pod {each.name}: {each.refusal}" for each in pods if LOCKED in each.refusal][:3]
    if away := [*(keys.away if keys else ()), *away]:
        return Condition("KeysAvailable", False, "KeyAway", "; ".join(away))
    if keys is None:
        return Condition("KeysAvailable", None, "NotAsked", NOT_ASKED)
    if not observed.hears_any_node:
        return Condition("KeysAvailable", None, "NotAsked", "no storage pod has answered yet")
    if untried := [each for each in keys.left if each.endswith(WITHOUT_KEY)]:
        return Condition("KeysAvailable", None, "NotAsked", "; ".join(untried))
    return Condition("KeysAvailable", True, "KeysAnswer")
