# Includes .env, and prints the variables NAMES as a recipe gets them.
include .env
export

probe:
	"$(NODE)" "$(PROBE)" environment - $(NAMES)
