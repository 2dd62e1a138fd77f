"""Resources are the services and addresses that groups are made of.

Each line imports only from the lines below it:

    conformance, first_probe    try resources out
    group                       runs the resources of one group in their order
    kinds                       names every kind, and says how to add one
    the folders                 one for each kind, or family of kinds; none imports another
    the other files             what kinds share: running programs, marks of starts, the limit of repairs
    resource                    what a resource is
"""
