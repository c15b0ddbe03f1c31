"""Secrets as 0.4.0 made them get the marks that keep Argo CD and Flux from pruning them."""

from pool_scenes import play
from stator_operator.migrations.secret_marks import mark_secrets
from stator_operator.objects.secrets import NEVER_PRUNED

FLUX = "kustomize.toolkit.fluxcd.io/prune"


def test_only_the_operators_own_secrets_are_marked_and_a_persons_mark_stays():
    async def scene(operators, server):
        def metadata(name):
            return server.objects["secrets", "music", f"default-{name}"]["metadata"]

        await operators.until_rest()
        del metadata("pool-key")["annotations"]
        metadata("authority")["annotations"] = {FLUX: "enabled"}
        metadata("access-keys").update(labels={}, annotations={})

        await mark_secrets(operators.api, "music", "default")

        assert metadata("pool-key")["annotations"] == NEVER_PRUNED
        assert metadata("authority")["annotations"] == NEVER_PRUNED | {FLUX: "enabled"}
        assert metadata("access-keys")["annotations"] == {}

    play(scene)
