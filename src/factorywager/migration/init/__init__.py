"""Work out which variables a project needs, for `init`.  Nothing here finds a value.

Start at `discovery`. `project.survey.variable_usage` finds the variables that source code reads.
"""
