"""What an attribute value is: its canonical form, its size, its rules.

In: DynamoDB's JSON, from requests and expressions. Out: canonical values, or DynamoDB's error.

A value stays the parser's dictionary and is stored as JSON, so a plain read copies stored text into
its answer. A class for each type is several times slower. A binary format would be decoded by every
read, and RocksDB compresses anyway. Arithmetic uses exact integers, because with `Decimal`
DynamoDB's errors would take as much code again.

The dictionaries are mutable and trusted. Copy one before changing it, and keep it canonical.
"""
