# The partition tests.

# Partition tests: what drives a cluster and what judges it (jepsen/).
JEPSEN_PROGRAMS := $(O)/jepsen/jepsen-client $(O)/jepsen/jepsen-check $(O)/jepsen/faults.so
LIBS_jepsen/client := -lrdkafka
$(O)/obj/jepsen/%.o: | build/.deps-jepsen
$(O)/jepsen/jepsen-%: $(O)/obj/jepsen/%/main.o
	$(call link,$(LIBS_jepsen/$*))
$(foreach p,client check,$(eval $(O)/jepsen/jepsen-$(p): $(call libs_for,jepsen/$(p))))
jepsen-programs: $(JEPSEN_PROGRAMS)
	@:

# jepsen/shim: wrong clocks, failing disks and broken connections for one process.
SHIM_SOURCES := $(sort $(wildcard jepsen/shim/*.c))
$(O)/jepsen/faults.so: $(SHIM_SOURCES) jepsen/shim/faults.h
	@mkdir -p $(@D)
	@echo "  LD  $@"; $(CC) -std=gnu11 -D_GNU_SOURCE -I. -O2 -g $(WARN) -shared -fPIC $(SHIM_SOURCES) -o $@
.PHONY: jepsen jepsen-smoke jepsen-soak jepsen-power jepsen-lasting jepsen-mutants jepsen-ready
# Options that take effect with CRAFT_SIZE=small. They come last, so they replace the others.
if_small = $(if $(filter small,$(CRAFT_SIZE)),$(1))
JEPSEN ?= --workload all --nemesis all --draw --time-limit 450
jepsen: jepsen-ready ## run partition tests for an hour (docs/faults/partition-tests.md; JEPSEN="--seed 7 …")
	@jepsen/run $(JEPSEN)
# Each fault in turn. Brokers that fall silent are missed after 3 s, so that it is over soon.
# Without root a proxy makes the partitions, and there are no power cuts.
jepsen-smoke: jepsen-ready ## kills, partitions, pauses and power cuts, in 90 s
	@jepsen/run --workload append,txn --nemesis kill,partition,pause,power --profile brief --seed 0 \
	    --time-limit 23 --final-time-limit 60 --set broker.session.timeout.ms=3000 \
	    --set broker.heartbeat.interval.ms=500 \
	    --set transaction.abort.timed.out.transaction.cleanup.interval.ms=1000 --if-possible $(JEPSEN_SMOKE)
POWER_CUTS = jepsen/run --workload append,compact --nemesis power-roll,power --file-system ext4,xfs \
    --profile brief --rate 40 --set broker.session.timeout.ms=3000 --set broker.heartbeat.interval.ms=500
ONE_CUT := --seed 0 --time-limit 12
jepsen-power: jepsen-ready ## power cuts on ext4 and XFS: of one broker, then of all (needs root; 11 min)
	@$(POWER_CUTS) --unsynced $(JEPSEN_POWER) $(call if_small,--workload compact --nemesis power-roll $(ONE_CUT))
	@$(POWER_CUTS) --set craft.journal.defer.bytes=1024 $(JEPSEN_POWER) \
	    $(call if_small,--workload append --nemesis power $(ONE_CUT))
	@for fs in $(if $(call if_small,yes),,ext4 xfs); do \
	    jepsen/run --replay jepsen/schedules/all-lose-power --workload append,eos --file-system $$fs $(JEPSEN_POWER) || exit; done
JEPSEN_LASTING ?= $(call if_small,--nemesis kill --kinds leader)
jepsen-lasting: jepsen-ready ## progress and craft doctor under each lasting fault (needs root; 1 hour)
	@jepsen/run --profile lasting --rate 40 $(JEPSEN_LASTING)
.PHONY: jepsen-migrate
jepsen-migrate: jepsen-ready ## faults while Apache Kafka leaves ZooKeeper broker by broker (needs root and Java; 25 min)
	@for release in $(or $(RELEASE),2.8.2 3.9.1); do \
	    jepsen/run --migrate-from $$release --workload append,txn --nemesis kill,pause,partition \
	        --time-limit 300 --rate 40 $(JEPSEN_MIGRATE) \
	        $(call if_small,--workload txn --nemesis kill --time-limit 150) || exit; done
# The small size has a seed that draws three brief faults.
jepsen-soak: jepsen-ready ## two hours of drawn tests, with an account (SOAK="--jobs 3 --rate 50")
	@$(PYTHON) -B jepsen/soak.py $(if $(CRAFT_SEED),--seed $(CRAFT_SEED)) $(SOAK) \
	    $(call if_small,--seed 243 --minutes 0.3 --time-limit 18 --out build/jepsen-soak-small)
jepsen-mutants: jepsen-ready ## injects known bugs; jepsen/run must find each (PLANT="words")
	@$(PYTHON) jepsen/mutants.py $(IN_PART) $(PLANT)
.PHONY: e2e-java-faults
e2e-java-faults: jepsen-ready ## an hour of faults on craft and on Apache Kafka, side by side (needs Java)
	@status=0; jepsen/beside.py $(FAULTS) \
	    $(call if_small,--minutes 0 --nemesis kill --time-limit 20) || status=$$?; \
	if [ $$status = 77 ]; then echo "SKIPPED: e2e-java-faults needs Java and Maven"; else exit $$status; fi
jepsen-ready:
	@scripts/deps.sh jepsen
	@$(MAKE) --no-print-directory V=opt all jepsen-programs

.PHONY: jepsen-programs
