# Compilers and flags for each build variant.
# V=opt: what people and `make test` run. V=asan: what `make test-all` runs.
# V=debug: for gdb, not optimized and with VERIFY. V=coverage: debug, with counters for gcov.
# V=clang: a second opinion, never run.
# V=fuzz: asan by clang, with coverage for libFuzzer. V=tsan: what threads do to one another.
# V=arm64: opt, cross-compiled against build/roots/arm64.
# V=dist: opt for glibc 2.17, with the compiler and the libraries of build/roots/dist.
V ?= opt
O := build/$(V)
CC_opt := gcc
CC_asan := gcc
CC_debug := gcc
CC_coverage := gcc
CC_clang := clang
CC_fuzz := clang
CC_tsan := gcc
CC_arm64 := aarch64-linux-gnu-gcc
CC_dist := build/roots/dist/bin/x86_64-conda-linux-gnu-gcc
CC := $(CC_$(V))
# What was compiled once, in another clone too, is not compiled again.
CCACHE := $(shell command -v ccache)
export CCACHE_NOHASHDIR := yes
PYTHON := /usr/bin/python3

# Packages are looked after once; scripts/deps.sh installs what is missing, or says how.
DEPS_clang := build/.deps-check
DEPS_fuzz := build/.deps-test
DEPS_arm64 := build/.deps-arm64 build/roots/arm64.done
DEPS_dist := build/roots/dist/installed
DEPS := build/.deps-build $(DEPS_$(V))

# Only `make check` and CI set WERROR=-Werror: a newer compiler's warnings must not stop a build.
WARN := -Wall -Wextra -Wconversion -Wno-sign-conversion -Wshadow -Wstrict-prototypes -Wswitch-enum \
        -Wmissing-prototypes -Wpointer-arith -Wvla -Wformat-security $(WERROR)
# Reports need only line tables, which compile faster. For a debugger, add CFLAGS=-g.
SANITIZE := -g1 -fno-omit-frame-pointer -fno-sanitize-recover=all -DCRAFT_VERIFY
# Debian's hardening (dpkg-buildflags with hardening=+all), and stack clash protection.
FORTIFY := $(if $(findstring _FORTIFY_SOURCE,$(CPPFLAGS) $(CFLAGS)),,-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2)
FLAGS_opt := -O2 -g -fPIE -fstack-protector-strong -fstack-clash-protection $(FORTIFY)
LINK_opt := -pie -Wl,-z,relro,-z,now
FLAGS_arm64 := $(FLAGS_opt) -mbranch-protection=standard --sysroot=build/roots/arm64
# Kernels for ARM servers often have pages of 64 KiB.
LINK_arm64 := $(LINK_opt) -Wl,-z,max-page-size=65536
FLAGS_dist := $(filter-out -g,$(FLAGS_opt)) -isystem build/roots/dist/include
LINK_dist := $(LINK_opt) -Lbuild/roots/dist/lib -Wl,-rpath,$(CURDIR)/build/roots/dist/lib
FLAGS_asan := -O1 $(SANITIZE) -fsanitize=address,undefined
FLAGS_debug := -O0 -g -DCRAFT_VERIFY
FLAGS_coverage := $(FLAGS_debug) --coverage
FLAGS_clang := -O0
FLAGS_tsan := -O1 $(SANITIZE) -fsanitize=thread
FLAGS_fuzz := -O1 $(SANITIZE) -fsanitize=address,undefined,fuzzer-no-link
# CPPFLAGS, CFLAGS and LDFLAGS are the user's, and come last so that they win.
ALL_CFLAGS := $(strip -std=gnu11 -D_GNU_SOURCE -I. -Ilib -Ibuild/gen $(FLAGS_$(V)) -MMD -MP $(CPPFLAGS) $(CFLAGS))
# mold links in a quarter of the time; every test is a program. If it forked, its CPU time would not count.
LINKER := $(if $(shell command -v mold),-fuse-ld=mold -Xlinker --no-fork)
# Not for ARM's programs: only GNU ld works around erratum 843419 of the Cortex-A53. A cross
# compiler does not find mold by its name.
ifeq ($(V),arm64)
LINKER :=
$(O)/tests/%: private ALL_LDFLAGS += $(addprefix -B,$(wildcard /usr/libexec/mold/))
endif
ifeq ($(V),dist)
LINKER :=
endif
ALL_LDFLAGS := $(strip $(FLAGS_$(V)) $(LINK_$(V)) -pthread -Wl,--as-needed $(LINKER) $(CFLAGS) $(LDFLAGS))
LDLIBS := -levent_core -levent_extra -levent_openssl -levent_pthreads -lprotobuf-c -ljansson -lpcre2-8 \
          -lssl -lcrypto -lgssapi_krb5 -lz -llz4 -lzstd -lsnappy -lisal -lexpat -lm -ldl
