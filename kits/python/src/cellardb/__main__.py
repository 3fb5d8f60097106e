"""`python -m cellardb` is the `cellar` command."""

import sys

from cellardb.command import main

sys.exit(main())
