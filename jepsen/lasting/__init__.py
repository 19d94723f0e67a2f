"""The profile `lasting`: what a cluster does, and says about itself, while a fault is on.

    kinds.py      the faults, and what is required under each
    progress.py   checks the writes and reads of a canary
    diagnosis.py  checks the reports of `craft doctor`
    trial.py      runs the test
"""
