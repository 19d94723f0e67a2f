# craft: KRaft in C. `make help` lists the targets.
SHELL := /bin/bash
.DELETE_ON_ERROR:
.DEFAULT_GOAL := all
ifeq ($(MAKELEVEL),0) # every core, unless the command line says -j
MAKEFLAGS += -j$(shell nproc)
endif

# ---- variants ----
# V=opt: what people run. V=asan: what tests run. V=clang: a second opinion, never run.
# V=fuzz: asan by clang, with coverage for libFuzzer. V=tsan: what threads do to one another.
V ?= opt
O := build/$(V)
CC_opt := gcc
CC_asan := gcc
CC_clang := clang
CC_fuzz := clang
CC_tsan := gcc
CC := $(CC_$(V))
# What was compiled once, in another clone too, is not compiled again.
CCACHE := $(shell command -v ccache)
export CCACHE_NOHASHDIR := yes
PYTHON := /usr/bin/python3

# Packages are looked after once; scripts/deps.sh installs what is missing, or says how.
DEPS_clang := build/.deps-check
DEPS_fuzz := build/.deps-test
DEPS := build/.deps-build $(DEPS_$(V))

# Only `make check` sets WERROR=-Werror: a newer compiler's warnings must not stop a release.
WARN := -Wall -Wextra -Wconversion -Wno-sign-conversion -Wshadow -Wstrict-prototypes -Wswitch-enum \
        -Wmissing-prototypes -Wpointer-arith -Wvla -Wformat-security $(WERROR)
SANITIZE := -g -fno-omit-frame-pointer -fno-sanitize-recover=all -DCRAFT_VERIFY
# Debian's hardening (dpkg-buildflags with hardening=+all), and stack clash protection.
FORTIFY := $(if $(findstring _FORTIFY_SOURCE,$(CPPFLAGS) $(CFLAGS)),,-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2)
FLAGS_opt := -O2 -g -fPIE -fstack-protector-strong -fstack-clash-protection $(FORTIFY)
LINK_opt := -pie -Wl,-z,relro,-z,now
FLAGS_asan := -O1 $(SANITIZE) -fsanitize=address,undefined
FLAGS_clang := -O0
FLAGS_tsan := -O1 $(SANITIZE) -fsanitize=thread
FLAGS_fuzz := -O1 $(SANITIZE) -fsanitize=address,undefined,fuzzer-no-link
# CPPFLAGS, CFLAGS and LDFLAGS are the user's, and come last so that they win.
ALL_CFLAGS := $(strip -std=gnu11 -D_GNU_SOURCE -I. -Ibuild/gen $(FLAGS_$(V)) -MMD -MP $(CPPFLAGS) $(CFLAGS))
# mold links in a quarter of the time; every test is a program.
LINKER := $(if $(shell command -v mold),-fuse-ld=mold)
ALL_LDFLAGS := $(strip $(FLAGS_$(V)) $(LINK_$(V)) -pthread -Wl,--as-needed $(LINKER) $(CFLAGS) $(LDFLAGS))
LDLIBS := -levent_core -levent_extra -levent_openssl -levent_pthreads -lprotobuf-c -ljansson -lpcre2-8 \
          -lssl -lcrypto -lgssapi_krb5 -lz -llz4 -lzstd -lsnappy -lisal -lm

# ---- the house: a library per folder, floors from low to high ----
FOLDERS := base proto wire raft metadata store security net/os net raft/node daemon \
           migrate controller broker combined cli dev sim/net sim/fs sim/cluster jepsen/client jepsen/check
# A folder owns its subfolders, but for those that are folders of their own.
sources = $(filter-out $(1)/main.c $(addsuffix /%,$(filter $(1)/%,$(FOLDERS))),\
                       $(shell find $(1) -name '*.c' 2>/dev/null | sort))
GEN_proto := build/gen/proto/metadata.pb-c.c
WIRE_SCHEMAS := $(sort $(wildcard wire/schema/*.msg))
GEN_wire := build/gen/wire/messages.c
GEN := $(GEN_proto) $(GEN_wire) build/gen/commit.h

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

# What each folder may link, itself last (scripts/layers.py holds the includes to it).
NEEDS_base := base
NEEDS_proto := base proto
NEEDS_wire := base wire
NEEDS_raft := base raft
NEEDS_metadata := base wire proto metadata
NEEDS_store := base wire store
NEEDS_security := base wire proto metadata security
NEEDS_net/os := base net/os
NEEDS_net := base wire security net/os net
NEEDS_raft/node := base wire raft store net raft/node
NEEDS_daemon := base wire proto raft metadata store security net raft/node daemon
NEEDS_migrate := base wire proto raft metadata store security net raft/node daemon migrate
NEEDS_controller := base wire proto raft metadata store security net raft/node daemon controller
NEEDS_broker := base wire proto raft metadata store security net raft/node daemon broker
# Tests of what several executables must agree on.
NEEDS_house := base wire proto raft metadata store security net raft/node daemon controller broker
NEEDS_sim/house := $(NEEDS_house) sim/net sim/fs
NEEDS_combined := $(NEEDS_house) combined
NEEDS_dev := $(NEEDS_house) dev
NEEDS_cli := base wire proto raft metadata store security net raft/node daemon migrate cli
NEEDS_sim/net := base net/os sim/net
NEEDS_sim/fs := base wire store sim/fs
NEEDS_sim/cluster := base wire proto raft metadata store security net raft/node daemon controller \
                     broker sim/net sim/fs sim/cluster
NEEDS_jepsen/client := base jepsen/client
NEEDS_jepsen/check := base proto wire metadata store jepsen/check

# Who links net links what it speaks TLS with, and a system below it: sim/net where that is needed,
# else net/os.
# LINKS_<folder>: what its tests link, where that is not what it may include.
LINKS_sim/net := base wire security net sim/net
links = $(or $(LINKS_$(1)),$(NEEDS_$(1)))
system = $(if $(filter net,$(links)),$(NEEDS_security) $(if $(filter sim/net,$(links)),,net/os))
libs_for = $(foreach f,$(sort $(links) $(system)),$(call lib_of,$(f)))

# ---- objects ----
build/.deps-%: scripts/deps.sh
	@mkdir -p build; scripts/deps.sh $* && touch $@
# Other flags, other objects and programs.
$(O)/flags: FORCE
	@$(call write_if_changed,$(CC) $(ALL_CFLAGS) $(filter-out $(WERROR),$(WARN)))
$(O)/link-flags: FORCE
	@$(call write_if_changed,$(ALL_LDFLAGS))
# An object that was built with -Werror is good without it, but not the other way round: a
# compilation without it removes this stamp, and the next `make check` compiles everything again.
$(O)/werror:
	@mkdir -p $(@D); touch $@
FLAG_FILES := $(O)/flags $(if $(WERROR),$(O)/werror)
compile = @mkdir -p $(@D); echo "  CC  $<"; $(if $(WERROR),,rm -f $(O)/werror;) \
          $(CCACHE) $(CC) $(1) $(ALL_CFLAGS) -c $< -o $@

$(O)/obj/build/gen/%.o: build/gen/%.c $(FLAG_FILES) | $(DEPS)
	$(call compile,-DNDEBUG -Wall -Wno-missing-braces $(WERROR))
# Unit tests run once: what an optimizer does with Check's macros takes longer than they do.
$(O)/obj/tests/unit/%.o: private ALL_CFLAGS += -O0 -U_FORTIFY_SOURCE
$(O)/obj/tests/%.o: tests/%.c $(FLAG_FILES) | build/.deps-test $(DEPS) $(GEN)
	$(call compile,$(WARN))
$(O)/obj/%.o: %.c $(FLAG_FILES) | $(DEPS) $(GEN)
	$(call compile,$(WARN))

# The page of the console is compiled in; ccache does not see that it has changed.
$(O)/obj/broker/console/files.o: $(wildcard broker/console/page/*)
$(O)/obj/broker/console/files.o: private CCACHE :=

# Source and header together, so that what includes the header is compiled again in the same run.
$(GEN_proto) $(GEN_proto:.c=.h) &: proto/metadata.proto | build/.deps-build
	@mkdir -p build/gen/proto
	@echo "  GEN $(GEN_proto)"; protoc-c --proto_path=proto --c_out=build/gen/proto $<
$(GEN_wire) $(GEN_wire:.c=.h) &: wire/generate.py $(WIRE_SCHEMAS) | build/.deps-build
	@mkdir -p build/gen/wire
	@echo "  GEN $(GEN_wire)"; $(PYTHON) wire/generate.py --out build/gen/wire $(WIRE_SCHEMAS)
	@touch $(GEN_wire) $(GEN_wire:.c=.h)

# What --version names. Outside of a clone it can be given: make COMMIT=1a2b3c4.
COMMIT ?= $(or $(if $(wildcard .git),$(shell git describe --always --dirty --exclude '*' 2> /dev/null)),unknown)
build/gen/commit.h: FORCE
	@$(call write_if_changed,#define CRAFT_COMMIT "$(COMMIT)")

# ---- programs ----
# All of sim/net is linked, so that it comes before what it takes the place of in base.
all_of = $(if $(1),-Wl$(comma)--whole-archive $(1) -Wl$(comma)--no-whole-archive)
comma := ,
link = @mkdir -p $(@D); echo "  LD  $@"; \
       $(CC) $(ALL_LDFLAGS) $(filter %.o,$^) $(call all_of,$(filter %/sim-net.a,$^)) -Wl,--start-group $(filter-out %/sim-net.a,$(filter %.a,$^)) -Wl,--end-group $(1) $(LDLIBS) -o $@

PROGRAMS := $(O)/bin/craft $(O)/bin/craft-controller $(O)/bin/craft-broker $(O)/bin/craft-dev
$(O)/bin/craft: $(O)/obj/cli/main.o $(call libs_for,cli)
$(O)/bin/craft-controller: $(O)/obj/controller/main.o $(call libs_for,controller)
$(O)/bin/craft-broker: $(O)/obj/combined/main.o $(call libs_for,combined)
$(O)/bin/craft-dev: $(O)/obj/dev/main.o $(call libs_for,dev)
$(PROGRAMS): $(O)/link-flags
	$(call link,)

# The names of Kafka's tools, with and without .sh: craft knows itself by them.
KAFKA_TOOLS := $(sort $(shell sed -n 's/^ *\.name = "\(kafka-[a-z-]*\)".*/\1/p' $(wildcard cli/kafka/*.c)))
KAFKA_LINKS := $(foreach t,$(KAFKA_TOOLS),$(O)/bin/$(t) $(O)/bin/$(t).sh)
$(KAFKA_LINKS): | $(O)/bin/craft
	@ln -sf craft $@

all: $(PROGRAMS) $(KAFKA_LINKS) ## build the three programs into build/$(V)/bin
	@if [ $(V) = opt ]; then ln -sfn opt/bin build/bin; fi

# Partition tests: what drives a cluster and what judges it (jepsen/).
JEPSEN_PROGRAMS := $(O)/jepsen/jepsen-client $(O)/jepsen/jepsen-check
LIBS_jepsen/client := -lrdkafka
$(O)/obj/jepsen/%.o: | build/.deps-test
$(O)/jepsen/jepsen-%: $(O)/obj/jepsen/%/main.o
	$(call link,$(LIBS_jepsen/$*))
$(foreach p,client check,$(eval $(O)/jepsen/jepsen-$(p): $(call libs_for,jepsen/$(p))))
jepsen-programs: $(JEPSEN_PROGRAMS)
	@:

# ---- test programs ----
# tests/lib: what several test programs use; linked as far as it is called.
TESTLIB_SOURCES := $(sort $(wildcard tests/lib/*.c))
TESTLIB := $(if $(TESTLIB_SOURCES),$(O)/lib/tests-lib.a)
$(O)/lib/tests-lib.a: $(patsubst %.c,$(O)/obj/%.o,$(TESTLIB_SOURCES))
	@mkdir -p $(@D); rm -f $@
	@$(AR) rcs $@ $^

# tests/unit/<folder>/test_*.c: one Check program each, linked with that folder.
UNIT_SOURCES := $(sort $(shell find tests/unit -name 'test_*.c' 2>/dev/null))
UNIT_PROGRAMS := $(patsubst tests/%.c,$(O)/tests/%,$(UNIT_SOURCES))
define unit_rules
$(O)/tests/unit/$(1)/%: $(O)/obj/tests/unit/$(1)/%.o $(TESTLIB) $(call libs_for,$(1))
	$$(call link,$(LIBS_$(1)) -lcheck -lsubunit -lrt)
endef
$(foreach f,$(FOLDERS) house sim/house,$(eval $(call unit_rules,$(f))))

# Some of net's run on the simulated system, too: on_sim_*.
ON_SIM_SOURCES := tests/unit/sim/net/on_sim.c
ON_SIM_PROGRAMS := $(addprefix $(O)/tests/unit/sim/net/on_sim_,\
                               budget client client_bad_peer limits output server storm tls)
$(ON_SIM_PROGRAMS): $(O)/tests/unit/sim/net/on_sim_%: $(O)/obj/tests/unit/net/test_%.o \
                    $(ON_SIM_SOURCES:%.c=$(O)/obj/%.o) $(TESTLIB) $(call libs_for,sim/net)
	$(call link,-lcheck -lsubunit -lrt)
UNIT_PROGRAMS += $(ON_SIM_PROGRAMS)

# Some of them with the sockets of the server on loops of their own: on_loops_*.
ON_LOOPS_SOURCES := tests/unit/net/on_loops.c
ON_LOOPS_PROGRAMS := $(addprefix $(O)/tests/unit/net/on_loops_,\
                                 budget client limits login output places server storm tls)
$(ON_LOOPS_PROGRAMS): $(O)/tests/unit/net/on_loops_%: $(O)/obj/tests/unit/net/test_%.o \
                      $(ON_LOOPS_SOURCES:%.c=$(O)/obj/%.o) $(TESTLIB) $(call libs_for,net)
	$(call link,-lcheck -lsubunit -lrt)
UNIT_PROGRAMS += $(ON_LOOPS_PROGRAMS)
unit: $(UNIT_PROGRAMS) ## run the unit tests of variant V
	@set -e; for t in $^; do echo "  RUN $$t"; $$t; done

# tests/fuzz/fuzz_<folder>.c: one libFuzzer program each (V=fuzz), linked with that folder.
FUZZ_PROGRAMS := $(patsubst tests/%.c,$(O)/tests/%,$(sort $(wildcard tests/fuzz/fuzz_*.c)))
define fuzz_rules
$(O)/tests/fuzz/fuzz_$(1): $(O)/obj/tests/fuzz/fuzz_$(1).o $(TESTLIB) $(call libs_for,$(1))
	$$(call link,-fsanitize=fuzzer)
endef
$(foreach f,$(FOLDERS),$(eval $(call fuzz_rules,$(f))))
# It needs single files of migrate/ and security/, and little of what those folders link.
$(O)/tests/fuzz/fuzz_zookeeper: $(O)/obj/tests/fuzz/fuzz_zookeeper.o \
                                $(O)/obj/migrate/zookeeper_wire.o $(call libs_for,base) \
                                $(addprefix $(O)/obj/security/sasl/,digest_md5.o secret.o)
	$(call link,-fsanitize=fuzzer)
$(O)/tests/fuzz/fuzz_providers: $(O)/obj/tests/fuzz/fuzz_providers.o $(O)/obj/daemon/providers.o \
                                $(O)/obj/daemon/jvm_options.o $(call lib_of,store) \
                                $(call libs_for,security)
	$(call link,-fsanitize=fuzzer)
fuzz-programs: $(FUZZ_PROGRAMS)
	@:

# tests/sim/<folder>/*.c: one simulator each, sim_<folder>, linked with that folder (or IN_<folder>).
IN_cluster := sim/cluster
SIM_FOLDERS := $(sort $(notdir $(patsubst %/,%,$(dir $(wildcard tests/sim/*/*.c)))))
SIM_SOURCES := $(sort $(wildcard tests/sim/*/*.c))
SIM_PROGRAMS := $(SIM_FOLDERS:%=$(O)/tests/sim/sim_%)
define sim_rules
SIM_LINKED_$(1) := $(patsubst %.c,$(O)/obj/%.o,$(wildcard tests/sim/$(1)/*.c)) $(TESTLIB) \
                   $(call libs_for,$(or $(IN_$(1)),$(1)))
$(O)/tests/sim/sim_$(1): $$(SIM_LINKED_$(1))
	$$(call link,)
endef
$(foreach f,$(SIM_FOLDERS),$(eval $(call sim_rules,$(f))))

# tests/e2e/versions: the client of tests/e2e/test_versions.py.
E2E_SOURCES := $(sort $(wildcard tests/e2e/versions/*.c))
E2E_PROGRAMS := $(O)/tests/e2e/versions $(O)/tests/e2e/killer.so
$(O)/tests/e2e/versions: $(E2E_SOURCES:%.c=$(O)/obj/%.o) $(call libs_for,wire)
	$(call link,)
# tests/e2e/killer: ends a command at any of its steps, for tests/e2e/test_migrate_killed.py.
$(O)/tests/e2e/killer.so: tests/e2e/killer/killer.c
	@mkdir -p $(@D)
	@echo "  LD  $@"; $(CC) -std=gnu11 -D_GNU_SOURCE -O2 -g $(WARN) -shared -fPIC $< -o $@

test-programs: $(foreach f,$(FOLDERS),$(call lib_of,$(f))) $(UNIT_PROGRAMS) $(SIM_PROGRAMS) $(E2E_PROGRAMS) \
               $(JEPSEN_PROGRAMS)
	@:

# What `all` and `test-programs` compile, and no programs of it: for a compiler that only reads.
PROGRAM_SOURCES := controller/main.c combined/main.c cli/main.c dev/main.c \
                   jepsen/client/main.c jepsen/check/main.c
objects: $(foreach f,$(FOLDERS),$(OBJS_$(f))) \
         $(patsubst %.c,$(O)/obj/%.o,$(PROGRAM_SOURCES) $(TESTLIB_SOURCES) $(UNIT_SOURCES) \
                                     $(ON_SIM_SOURCES) $(ON_LOOPS_SOURCES) $(SIM_SOURCES) $(E2E_SOURCES))
	@:

# tests/bench/load.c: the load generator of the measurements, on librdkafka.
# tests/bench/pump.c: a client that costs next to nothing.
# tests/bench/floor.c: from a socket into a file, as a floor.
# tests/bench/records.c: looking at records beside the CRC.
# tests/bench/clean.c: compacting a log.
# tests/bench/large_log.c: a log of 100 GB, of sparse files.
# tests/bench/takeover.c: a coordinator reads its log.
# tests/bench/idempotence.c: appends with and without a producer id.
# tests/bench/metadata/: what a large metadata image costs.
# tests/bench/growth/: what ten times the data costs the main loop.
METADATA_SOURCES := $(wildcard tests/bench/metadata/*.c)
GROWTH_SOURCES := $(wildcard tests/bench/growth/*.c)
BENCH_SOURCES := $(wildcard tests/bench/*.c) $(METADATA_SOURCES) $(GROWTH_SOURCES)
$(O)/tests/load: $(O)/obj/tests/bench/load.o
	$(call link,-lrdkafka)
bench: ## measure a cluster on this machine; with Java and Maven Central also beside Apache Kafka
	@scripts/deps.sh test
	@$(MAKE) --no-print-directory V=opt all build/opt/tests/load build/opt/tests/pump
	@$(PYTHON) scripts/bench/bench.py
	@$(PYTHON) scripts/bench/peer.py --goals || [ $$? = 77 ]
$(O)/tests/pump: $(O)/obj/tests/bench/pump.o $(call libs_for,wire)
	$(call link,)
$(O)/tests/floor: $(O)/obj/tests/bench/floor.o
	$(call link,)
.PHONY: bench-cores
bench-cores: ## one broker on one core, and on two
	@scripts/deps.sh test
	@$(MAKE) --no-print-directory V=opt all build/opt/tests/pump build/opt/tests/floor
	@$(PYTHON) scripts/bench/cores.py
$(O)/tests/large_log: $(O)/obj/tests/bench/large_log.o $(call libs_for,store)
	$(call link,)
.PHONY: bench-large-log
bench-large-log: ## a log of 100 GB: opening, searching, retention, compaction, within bounds
	@$(MAKE) --no-print-directory V=opt build/opt/tests/large_log
	@build/opt/tests/large_log
$(O)/tests/takeover: $(O)/obj/tests/bench/takeover.o $(TESTLIB) $(call libs_for,broker)
	$(call link,-lcheck -lsubunit -lrt)
.PHONY: bench-takeover
bench-takeover: ## how long a new coordinator reads before it serves its groups
	@$(MAKE) --no-print-directory V=opt build/opt/tests/takeover
	@build/opt/tests/takeover
$(O)/tests/idempotence: $(O)/obj/tests/bench/idempotence.o $(TESTLIB) $(call libs_for,broker)
	$(call link,-lcheck -lsubunit -lrt)
.PHONY: bench-idempotence
bench-idempotence: ## what idempotence costs a broker, in instructions (needs valgrind)
	@$(MAKE) --no-print-directory V=opt build/opt/tests/idempotence
	@$(PYTHON) scripts/bench/idempotence.py
$(O)/tests/growth: $(GROWTH_SOURCES:%.c=$(O)/obj/%.o) $(TESTLIB) $(call libs_for,house)
	$(call link,-lcheck -lsubunit -lrt)
.PHONY: bench-growth
bench-growth: ## what ten times the data costs the main loop, in instructions (needs valgrind; ONLY="words")
	@scripts/deps.sh test
	@$(MAKE) --no-print-directory V=opt build/opt/tests/growth
	@$(PYTHON) scripts/bench/growth.py $(ONLY)
$(O)/tests/metadata: $(METADATA_SOURCES:%.c=$(O)/obj/%.o) $(call libs_for,daemon)
	$(call link,)
bench-metadata: ## measure an image of a million partitions: replay, deltas, commits beside snapshots
	@$(MAKE) --no-print-directory V=opt build/opt/tests/metadata
	@build/opt/tests/metadata
.PHONY: bench-scale
bench-scale: ## what partitions, connections and groups cost: a table (docs/capacity.md)
	@scripts/deps.sh test
	@$(MAKE) --no-print-directory V=opt all build/opt/tests/load
	@$(PYTHON) scripts/bench/scale.py
.PHONY: bench-crowd
bench-crowd: ## 200 brokers, 2,000,000 partitions, simulated: a broker dies, then the active controller
	@$(MAKE) --no-print-directory V=opt build/opt/tests/unit/sim/house/test_crowd
	@CRAFT_PARTITIONS=30000 build/opt/tests/unit/sim/house/test_crowd
$(O)/tests/records: $(O)/obj/tests/bench/records.o $(call libs_for,wire)
	$(call link,)
.PHONY: bench-records
bench-records: ## what looking at producers' records costs a broker, beside the CRC
	@$(MAKE) --no-print-directory V=opt build/opt/tests/records
	@build/opt/tests/records
.PHONY: bench-migrate
bench-migrate: ## copy 100,000 partitions out of a ZooKeeper and compare them (needs Java)
	@$(MAKE) --no-print-directory V=opt all
	@$(PYTHON) scripts/bench/migrate.py
.PHONY: bench-acls
bench-acls: ## what 100,000 ACLs cost a produce, in instructions (needs valgrind)
	@$(MAKE) --no-print-directory V=opt all
	@$(PYTHON) scripts/bench/acls.py
.PHONY: bench-metrics
bench-metrics: ## a scrape of 10,000 partitions, and the share of counting (needs valgrind)
	@$(MAKE) --no-print-directory V=opt all
	@$(PYTHON) scripts/bench/metrics.py
$(O)/tests/clean: $(O)/obj/tests/bench/clean.o $(call libs_for,store)
	$(call link,)
.PHONY: bench-clean
bench-clean: ## how fast logs are compacted
	@$(MAKE) --no-print-directory V=opt build/opt/tests/clean
	@build/opt/tests/clean
$(O)/tests/history: $(O)/obj/tests/bench/history.o $(TESTLIB) $(call libs_for,base)
	$(call link,)
.PHONY: bench-jepsen
bench-jepsen: ## judge a history of 10,000,000 operations: time and memory
	@$(MAKE) --no-print-directory V=opt jepsen-programs build/opt/tests/history
	@$(PYTHON) scripts/bench/jepsen.py
bench-burn: ## a cluster beside busy cores for ten minutes: no elections, no changed ISR
	@scripts/deps.sh test
	@$(MAKE) --no-print-directory V=opt all
	@CRAFT_BURN_S=$${CRAFT_BURN_S:-600} $(PYTHON) tests/e2e/test_burn.py
bench-peer: ## the same loads beside Apache Kafka, in turn (needs Java and Maven Central)
	@scripts/deps.sh test
	@$(MAKE) --no-print-directory V=opt all build/opt/tests/load build/opt/tests/pump
	@$(PYTHON) scripts/bench/peer.py
bench-etcd: ## the metadata quorum beside etcd, in turn (needs etcd, or Debian's archive)
	@scripts/deps.sh test
	@$(MAKE) --no-print-directory V=opt all
	@$(PYTHON) scripts/bench/etcd.py

# ---- simulations ----
SECONDS ?= 60
sim: ## simulate clusters for SECONDS on all cores (sim/cluster); a failure prints its replay
	@$(MAKE) --no-print-directory V=opt build/opt/tests/sim/sim_cluster
	@build/opt/tests/sim/sim_cluster --seed $(or $(SEED),$$(date +%s)) --seconds $(SECONDS) --jobs $$(nproc)

sim-mutants: ## plants known mistakes; the simulator of clusters must find each (tests/sim/mutants.py)
	@$(MAKE) --no-print-directory V=opt build/opt/tests/sim/sim_cluster
	@$(PYTHON) tests/sim/mutants.py $(PLANT)

# ---- partition tests ----
# jepsen/shim: wrong clocks and failing disks for one process.
SHIM_SOURCES := $(sort $(wildcard jepsen/shim/*.c))
$(O)/jepsen/faults.so: $(SHIM_SOURCES) jepsen/shim/faults.h
	@mkdir -p $(@D)
	@echo "  LD  $@"; $(CC) -std=gnu11 -D_GNU_SOURCE -I. -O2 -g $(WARN) -shared -fPIC $(SHIM_SOURCES) -o $@
.PHONY: jepsen jepsen-smoke jepsen-mutants jepsen-ready
JEPSEN ?= --workload all --nemesis all --time-limit 600
jepsen: jepsen-ready ## an hour of faults; judges what clients saw (docs/jepsen.md; JEPSEN="--seed 7 …")
	@jepsen/run $(JEPSEN)
# Each fault in turn. Brokers that fall silent are missed after 3 s, so that it is over soon.
jepsen-smoke: jepsen-ready ## kills, partitions, pauses and power cuts, in 90 s
	@jepsen/run --workload append,txn --nemesis kill,partition,pause,power --profile brief --seed 0 \
	    --time-limit 25 --final-time-limit 60 --set broker.session.timeout.ms=3000 \
	    --set broker.heartbeat.interval.ms=500 $(JEPSEN_SMOKE)
# What the daemons are linked of, for programs with planted mistakes.
LINKED_broker = $(O)/obj/combined/main.o $(call libs_for,combined)
LINKED_controller = $(O)/obj/controller/main.o $(call libs_for,controller)
jepsen-mutants: jepsen-ready ## plants known mistakes; jepsen/run must find each (PLANT="words")
	@$(PYTHON) jepsen/mutants.py $(PLANT)
.PHONY: e2e-java-faults
e2e-java-faults: jepsen-ready ## an hour of faults on craft and on Apache Kafka, side by side (needs Java)
	@status=0; jepsen/beside.py $(FAULTS) || status=$$?; \
	if [ $$status = 77 ]; then echo "SKIPPED: e2e-java-faults needs Java and Maven"; else exit $$status; fi
jepsen-ready:
	@scripts/deps.sh jepsen
	@$(MAKE) --no-print-directory V=opt all jepsen-programs build/opt/jepsen/faults.so

# ---- the two commands ----
test: ## run every test: unit, simulation, fuzz, end to end
	@scripts/deps.sh test
	@$(PYTHON) tests/e2e/released/builds.py
	@$(MAKE) --no-print-directory V=asan all test-programs
	@$(MAKE) --no-print-directory V=fuzz fuzz-programs
	@$(PYTHON) tests/run.py

# ThreadSanitizer ends a node at the first race; its log says where.
RACES ?= e2e/test_kcat e2e/test_topics e2e/test_transactions e2e/test_configs e2e/test_faults e2e/test_moves \
         e2e/test_cli_groups e2e/test_restart e2e/test_large_batches
test-races: ## end-to-end tests with nodes that find races between their threads (RACES="words")
	@scripts/deps.sh test
	@$(MAKE) --no-print-directory V=tsan all
	@TSAN_OPTIONS=halt_on_error=1 CRAFT_BIN=$(CURDIR)/build/tsan/bin $(PYTHON) tests/run.py $(RACES)

HOURS ?= 8
night: ## search for HOURS with more seeds, inputs and planted mistakes; goes on where it was (tests/night.py)
	@scripts/deps.sh test
	@$(MAKE) --no-print-directory V=asan all test-programs
	@$(MAKE) --no-print-directory V=opt all build/opt/tests/sim/sim_cluster
	@$(MAKE) --no-print-directory V=fuzz fuzz-programs
	@$(PYTHON) tests/night.py --hours $(HOURS) $(ONLY)

e2e-clients: ## run clients in Go, Java, JavaScript, Python and Rust (needs their registries)
	@scripts/deps.sh test
	@$(MAKE) --no-print-directory V=opt all
	@tests/clients/run.py $(CLIENTS)
	@[ -n "$(CLIENTS)" ] || tests/clients/companions.py faust quixstreams bytewax karapace

prometheus: ## get Debian's Prometheus for test_prometheus into build/prometheus; nothing is installed
	@mkdir -p build/prometheus
	@cd build/prometheus && apt-get download prometheus && dpkg -x prometheus_*.deb . && rm prometheus_*.deb

e2e-java: ## tools, data directories and Streams of Apache Kafka (needs Java and Maven Central)
	@scripts/deps.sh test
	@$(MAKE) --no-print-directory V=opt all
	@tests/clients/java_tools.py $(TOOLS)
	@[ -n "$(TOOLS)" ] || { tests/clients/kafka_dirs.py && tests/clients/streams.py && \
	    tests/clients/kafka_permissions.py && \
	    tests/clients/companions.py connect mirrormaker kafka-ui; }

.PHONY: e2e-migrate
e2e-migrate: ## clusters of Apache Kafka move to craft and back (needs Java, Maven Central, and Java 8 or conda-forge)
	@scripts/deps.sh test
	@$(MAKE) --no-print-directory V=opt all
	@tests/clients/kafka_migrate.py $(RELEASE)
	@tests/clients/mixed.py
	@tests/clients/mixed_controllers.py
	@tests/clients/hops.py

# Every file is read by both compilers; nothing that they compile is run.
check: ## style, layers, purity, two compilers (under 3 minutes)
	@scripts/deps.sh check
	@$(MAKE) --no-print-directory gen
	@scripts/format.sh --check
	@$(PYTHON) scripts/tidy.py
	@$(PYTHON) scripts/layers.py
	@$(PYTHON) tests/sim/mutants.py --fit
	@$(PYTHON) scripts/links.py
	@$(PYTHON) scripts/lint.py
	@$(PYTHON) scripts/clang_tidy.py
	@$(MAKE) --no-print-directory V=opt WERROR=-Werror all test-programs
	@$(PYTHON) scripts/purity.py
	@$(PYTHON) scripts/hardening.py
	@$(PYTHON) scripts/circles.py
	@$(MAKE) --no-print-directory V=clang WERROR=-Werror objects
	@echo "check: ok"

format: ## format every C file
	@scripts/format.sh

# For the scripts: every file that some target compiles, and the values of variables NAMES.
SOURCES = $(foreach f,$(FOLDERS),$(call sources,$(f))) $(PROGRAM_SOURCES) \
          $(TESTLIB_SOURCES) $(UNIT_SOURCES) $(ON_SIM_SOURCES) $(ON_LOOPS_SOURCES) $(SIM_SOURCES) $(E2E_SOURCES) $(BENCH_SOURCES) $(SHIM_SOURCES) \
          tests/e2e/killer/killer.c $(FUZZ_PROGRAMS:$(O)/%=%.c)
show:
	@$(foreach name,$(NAMES),echo '$(name)=$($(name))';)
gen: $(GEN)
	@:

e2e-java-names: ## compare craft with Kafka's own tools on one cluster (needs Java and Maven)
	@$(MAKE) --no-print-directory V=opt all
	@status=0; $(PYTHON) scripts/kafka-names.py diff || status=$$?; \
	if [ $$status = 77 ]; then echo "SKIPPED: e2e-java-names needs Java and Maven"; else exit $$status; fi

include packaging/install.mk

# ---- a cluster on this machine ----
cluster: ## start three controllers and three brokers (scripts/cluster.sh)
	@$(MAKE) --no-print-directory V=opt all
	@scripts/cluster.sh start --console
cluster-stop: ## stop them; the data stays in build/cluster
	@scripts/cluster.sh stop

help: ## this list
	@grep -hE '^[a-z0-9-]+:.*##' Makefile packaging/install.mk | sed -E 's/:.*## /\t/' | expand -t 18
clean: ## remove everything built (a cluster in build/cluster stays)
	rm -rf build/{opt,asan,clang,fuzz,gen,bin,test,plants,mutants} build/.deps-*
FORCE:
.PHONY: all gen show objects jepsen-programs e2e-java-names bench bench-burn bench-metadata sim sim-mutants unit fuzz-programs test-programs test night prometheus e2e-clients e2e-java check format cluster cluster-stop help clean FORCE
.SECONDARY:
-include $(shell find $(O)/obj -name '*.d' 2>/dev/null)
