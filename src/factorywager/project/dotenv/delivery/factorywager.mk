# `fw run` lists this file in MAKEFILES, so that the selected profile's variables win over those of `include .env`.
# Unlike an assignment in MAKEFLAGS, `override` leaves a target's own value alone, as in `test: DB_NAME = test`.
# It works with GNU make 3.81, which macOS has. See make.py for the FW_MAKE_ variables.

# A variable on make's command line still wins.
fw_is_inherited = $(filter environment,$(origin $1))

# A make that another make starts inherits the value with its quotes.
fw_quote = $(if $(filter $1,$(FW_MAKE_QUOTED)),$(if $(filter '%,$(firstword $(value $1))),,'))

unexport fw_is_inherited fw_quote

# The makefile of a dependency may use the same names for other things.
ifneq ($(findstring :$(CURDIR):,$(value FW_MAKE_FOLDERS)),)
$(foreach fw_name,$(FW_MAKE_VARIABLES),$(if $(call fw_is_inherited,$(fw_name)),$(eval \
    override $(fw_name) := $$(call fw_quote,$(fw_name))$$(value $(fw_name))$$(call fw_quote,$(fw_name)))))
endif

# Keep a rule such as `%: force` from remaking this file, and `$(firstword $(MAKEFILE_LIST))` from naming it.
%/factorywager.mk: ;
MAKEFILE_LIST :=
