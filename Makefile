# craft: KRaft in C. `make help` lists the targets.
SHELL := /bin/bash
.DELETE_ON_ERROR:
.DEFAULT_GOAL := all
MAKEFLAGS += --no-builtin-rules
ifeq ($(MAKELEVEL),0) # every core, unless the command line says -j
MAKEFLAGS += -j$(shell nproc)
endif

MAKE_FILES := $(addprefix scripts/make/,variants.mk folders.mk programs.mk jepsen.mk \
                                         test-programs.mk tests.mk machines.mk bench.mk check.mk) \
              packaging/install.mk
include $(MAKE_FILES)

# ---- a cluster on this machine ----
cluster: ## start three controllers and three brokers (scripts/cluster.sh)
	@$(MAKE) --no-print-directory V=opt all
	@scripts/cluster.sh start --console
cluster-stop: ## stop them; the data stays in build/cluster
	@scripts/cluster.sh stop

FIRST_TARGETS := all cluster cluster-stop test test-all check-changed check jepsen sim bench install clean
TARGET_HELP = grep -hE '^[a-z0-9_.-]+:.*\#\#' Makefile $(MAKE_FILES) | sed -E 's/:.*\#\# /\t/' | expand -t 23
help: ## this list
	@for target in $(FIRST_TARGETS); do $(TARGET_HELP) | grep "^$$target "; done
	@printf '\nOther targets:\n'
	@$(TARGET_HELP) | grep -v $(FIRST_TARGETS:%=-e '^% ') | sort
clean: ## remove everything built (a cluster in build/cluster stays)
	rm -rf build/{opt,arm64,dist,debian13,roots,asan,debug,coverage,clang,fuzz,gen,bin,test,plants,mutants} build/.deps-*
FORCE:
.PHONY: all cluster cluster-stop help clean FORCE
.SECONDARY:
ifneq ($(filter-out show gen help check-ready,$(or $(MAKECMDGOALS),all)),) # these compile nothing
-include $(shell find $(O)/obj -name '*.d' 2>/dev/null)
endif
