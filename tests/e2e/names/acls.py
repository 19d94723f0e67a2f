"""kafka-acls. After each step the cluster's ACLs are compared too."""
from names.steps import Step

AUTHORIZER = ["authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
              "super.users=User:ANONYMOUS"]


def acls(line: str, server: str = "--bootstrap-server {B}", says: bool = False) -> Step:
    """Java prints sets in an order that changes from run to run."""
    return Step("kafka-acls", f"{server} {line}", says=says, sort=True, mask=[(r"^ \t", "\t")],
                effects=["acl list"])


ANN, BOB = "--allow-principal User:{t}-ann", "--deny-principal User:{t}-bob"
CONTROLLERS = "--bootstrap-controller {C}"
PRODUCER = f"{ANN} --producer --idempotent --topic {{t}}-in --resource-pattern-type prefixed"
STEPS = [
    # What makes no sense.
    acls("--add --remove --topic {t}-a", says=True),
    acls("--add --topic {t}-a", says=True),
    acls(f"--add {ANN} --consumer --topic {{t}}-a", says=True),
    acls(f"--add {ANN} --topic {{t}}-a --resource-pattern-type match", says=True),
    acls(f"--add {ANN} --group {{t}}-g --operation Write"),
    # Options that repeat.
    acls(f"--add {ANN} {BOB} --deny-host 10.0.0.1 --deny-host 10.0.0.2 --operation Read "
         "--operation Write --topic {t}-a --topic {t}-b"),
    acls("--list --topic {t}-a --principal User:{t}-bob"),
    acls(f"--remove {BOB} --deny-host 10.0.0.2 --operation Read --topic {{t}}-a --force"),
    acls("--remove --topic {t}-a --topic {t}-b --force"),
    # Roles.
    acls(f"--add {PRODUCER} --transactional-id {{t}}-tx"),
    acls("--list --topic {t}-input --resource-pattern-type match"),
    acls(f"--remove {PRODUCER} --force"),
    acls("--remove --transactional-id {t}-tx --resource-pattern-type any --force"),
    # By the controllers.
    acls(f"--add {ANN} --consumer --topic {{t}}-c --group {{t}}-g", CONTROLLERS),
    acls("--list --group {t}-g", CONTROLLERS),
    acls("--remove --topic {t}-c --group {t}-g --force", CONTROLLERS),
]
