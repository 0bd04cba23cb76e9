"""Declare each `habitat.sh/*` annotation once, and read them into a SupervisorSpec."""
