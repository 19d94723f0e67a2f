# One static library for each folder, and which others it may use.
FOLDERS := lib/base proto proto/kafka raft metadata lib/store lib/security lib/net/os lib/net \
           lib/objects lib/remote lib/remote/upkeep lib/planner lib/health lib/health/survey \
           raft/node lib/daemon migrate controller broker broker/combined cli cli/dev \
           tests/sim/net tests/sim/fs tests/sim/cluster jepsen/client jepsen/check \
           jepsen/key jepsen/queue jepsen/queue/consumer
# A folder owns its subfolders, but for those that are folders of their own.
sources = $(filter-out $(1)/main.c $(addsuffix /%,$(filter $(1)/%,$(FOLDERS))),\
                       $(shell find $(1) -name '*.c' 2>/dev/null | sort))
GEN_proto := build/gen/proto/metadata.pb-c.c
WIRE_SCHEMAS := $(sort $(wildcard proto/kafka/schema/*.msg))
GEN_proto/kafka := build/gen/proto/kafka/messages.c
GEN := $(GEN_proto) $(GEN_proto/kafka) build/gen/commit.h

lib_of = $(O)/lib/$(subst /,-,$(1)).a
# The list beside the library changes when a file comes or goes, the library with it.
define folder_rules
OBJS_$(1) := $$(patsubst %.c,$$(O)/obj/%.o,$$(call sources,$(1)) $$(GEN_$(1)))
$$(call lib_of,$(1)): $$(OBJS_$(1)) $$(call lib_of,$(1)).list | $$(DEPS)
	@mkdir -p $$(@D); rm -f $$@
	@$$(AR) rcs $$@ $$(OBJS_$(1))
$$(call lib_of,$(1)).list: FORCE
	@$$(call write_if_changed,$$(OBJS_$(1)))
endef
write_if_changed = mkdir -p $(@D); cmp -s $@ - <<< '$(1)' || cat > $@ <<< '$(1)'
$(foreach f,$(FOLDERS),$(eval $(call folder_rules,$(f))))

# What each folder may link, itself last. scripts/layers.py checks the includes against it.
PROTOCOL := lib/base proto/kafka
NEEDS_lib/base := lib/base
NEEDS_proto := lib/base proto
NEEDS_proto/kafka := $(PROTOCOL)
NEEDS_lib/planner := lib/base lib/planner
NEEDS_raft := lib/base raft
NEEDS_metadata := $(PROTOCOL) proto metadata
NEEDS_lib/health := $(NEEDS_metadata) lib/health
NEEDS_lib/health/survey := $(NEEDS_lib/health) lib/net lib/health/survey
NEEDS_lib/store := $(PROTOCOL) lib/store
NEEDS_lib/security := $(NEEDS_metadata) lib/security
NEEDS_lib/net/os := lib/base lib/net/os
NEEDS_lib/net := $(PROTOCOL) lib/security lib/net/os lib/net
NEEDS_lib/objects := $(NEEDS_lib/security) lib/store lib/net/os lib/net lib/objects
NEEDS_lib/remote := $(NEEDS_lib/security) lib/store lib/remote
NEEDS_lib/remote/upkeep := $(NEEDS_lib/objects) lib/remote lib/remote/upkeep
NEEDS_raft/node := $(PROTOCOL) raft lib/store lib/net raft/node
NEEDS_lib/daemon := $(NEEDS_lib/security) raft lib/store lib/net lib/objects lib/remote \
                    lib/remote/upkeep lib/health lib/health/survey raft/node lib/daemon
NEEDS_migrate := $(NEEDS_lib/daemon) migrate
NEEDS_controller := $(NEEDS_migrate) lib/planner controller
NEEDS_broker := $(NEEDS_migrate) broker
NEEDS_cli := $(NEEDS_migrate) lib/planner cli
# "house" is no folder: it names the tests of what both servers must agree on.
NEEDS_house := $(NEEDS_controller) broker
NEEDS_sim/house := $(NEEDS_house) tests/sim/net tests/sim/fs broker/combined
NEEDS_broker/combined := $(NEEDS_house) broker/combined
NEEDS_cli/dev := $(NEEDS_house) cli/dev
NEEDS_tests/sim/net := lib/base lib/net/os tests/sim/net
NEEDS_tests/sim/fs := $(NEEDS_lib/store) tests/sim/fs
NEEDS_jepsen/key := lib/base jepsen/key
NEEDS_jepsen/queue := lib/base jepsen/queue
NEEDS_jepsen/queue/consumer := $(PROTOCOL) lib/net jepsen/queue jepsen/queue/consumer
NEEDS_tests/sim/cluster := $(NEEDS_sim/house) jepsen/queue jepsen/queue/consumer \
                           tests/sim/cluster
NEEDS_jepsen/client := $(NEEDS_lib/daemon) jepsen/key jepsen/queue jepsen/queue/consumer \
                       jepsen/client
NEEDS_jepsen/check := $(NEEDS_metadata) lib/store jepsen/key jepsen/queue jepsen/check

# A program that links lib/net also needs lib/security and an operating system: tests/sim/net if it
# names that, else lib/net/os.
# LINKS_<folder>: what its tests link, where that differs from what it may include.
LINKS_tests/sim/net := $(PROTOCOL) lib/security lib/net tests/sim/net
links = $(or $(LINKS_$(1)),$(NEEDS_$(1)))
system = $(if $(filter lib/net,$(links)),\
              $(NEEDS_lib/security) $(if $(filter tests/sim/net,$(links)),,lib/net/os))
libs_for = $(foreach f,$(sort $(links) $(system)),$(call lib_of,$(f)))
