# Other machines: arm64 under qemu-user, and Debian 13 in a root of its own (scripts/root.sh).

build/roots/%.done: FORCE
	@scripts/root.sh $*

build/roots/dist/installed: FORCE | build/.deps-build
	@packaging/dist/toolchain.sh $(@D)

# The programs of V=arm64 as this machine can run them, without a binfmt handler.
EMULATOR_arm64 := qemu-aarch64 -L $(CURDIR)/build/roots/arm64
EMULATOR := $(EMULATOR_$(V))
EMULATED := $(patsubst $(O)/bin/%,$(O)/emulated/%,$(PROGRAMS))
$(EMULATED): $(O)/emulated/%: FORCE
	@mkdir -p $(@D)
	@printf '#!/bin/sh\nexec %s "$$@"\n' '$(EMULATOR) $(CURDIR)/$(O)/bin/$*' > $@; chmod +x $@
all: $(if $(EMULATOR),$(EMULATED))

# Real clients against a cluster: plain, with TLS and SASL, and with transactions.
MAIN_JOB := e2e/test_kcat e2e/test_confluent e2e/test_kafka_python e2e/test_transactions

ON_ARM64 = CRAFT_VARIANT=arm64 CRAFT_BIN=$(CURDIR)/build/arm64/emulated $(PYTHON) tests/run.py \
           $(IN_PART) unit/ $(MAIN_JOB)
test-arm64: ## under qemu-user: unit tests, a cluster with real clients, files of both architectures
	@scripts/deps.sh test
	@$(MAKE) --no-print-directory V=opt all
	@programs=$$($(ON_ARM64) --programs) && $(MAKE) --no-print-directory V=arm64 all $$programs
	@$(ON_ARM64)
	@$(if $(filter-out 1/%,$(PART)),,$(PYTHON) tests/e2e/architectures.py)

# These depend on the version of OpenSSL.
TLS_UNITS := $(filter tests/unit/security/% tests/unit/net/test_tls,$(UNIT_SOURCES:.c=))
ON_DEBIAN13 := unit/security/ unit/net/test_tls e2e/test_security $(MAIN_JOB)
test-debian13: ## build with -Werror in a Debian 13 root; real clients, TLS, SASL and the image's files there (needs root)
	@scripts/root.sh debian13
	@mkdir -p build/debian13; touch build/debian13/.deps-unit
	@scripts/root.sh debian13 make WERROR=-Werror all $(TLS_UNITS:%=build/opt/%)
	@scripts/root.sh debian13 env CRAFT_VARIANT=opt CRAFT_BIN=build/bin tests/run.py $(ON_DEBIAN13)
	@scripts/root.sh debian13 make WERROR=-Werror REQUIRE_DECODER=yes install PREFIX=/usr DESTDIR=build/installed
	@scripts/root.sh debian13 tests/image/own_debian.sh build/installed

test-newest: ## make cluster and make test as an ordinary user, with the newest compiler, libraries and clients (needs root, micromamba and conda-forge)
	@scripts/deps.sh quick
	@tests/newest.sh

test-writeback: all ## failed writeback on the ext4 of Debian's Linux 6.12, in an emulated machine (needs root and x86-64)
	@scripts/deps.sh engine
	@scripts/root.sh linux
	@CRAFT_BIN=$(O)/bin tests/image/guest.py writeback

.PHONY: test-writeback test-arm64 test-debian13 test-newest
