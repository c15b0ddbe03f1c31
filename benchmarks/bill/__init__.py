"""What a pool costs in a month. docs/production/bill.md has the results, and where they err.

`cut_out`, `tables`, `stored_items` and `measuring` run the product, and return plain figures.
`sizing`, `traffic`, `archive` and `charges` are arithmetic on those figures, and measure nothing.

One machine cannot run the example's pool, and a smaller pool would mislead. With the same load on
each pod, many more writes would share each link's frames. With less load, fewer would share a sync.
So one storage pod gets a real pod's load, and its peers are spread thinly:

- A partition has about 20 writes a second, as each of the example's 256 has.
- With a zone lost, the pod leads half of its partitions and follows the others. It has as many as a
  real pod if the machine has room, up to 16.
- It then has four peers, where a real pod has up to all pods of the other zone. With all zones up,
  a link between storage pods carries one partition.
- A real pod gets writes from all gateways, and reads from those of its zone. This one gets writes
  from three, and reads and the mix from the two of its zone. So it never decompresses the mix.
- Reads and the old items of writes come from the disk, because the block cache has 8 MiB and the
  page cache is emptied twice a second.

CPU time, wake-ups, syncs and packets are measured with a zone lost. The kernel counts the last two
for the whole machine, and may merge the syncs of several pods. Writes, reads and a gateway have
turns of their own. A storage pod also gets the example's mix, and its times for each alone are
scaled to that turn's total. A gateway gets no mix, because the machine has no room for the storage
pods of such a turn. A turn's rate is lowered if it would fill over 85 % of the machine.

Scrubs are timed apart, by `stored_items`, and the archive's objects by `full_objects`. The bill for
a shorter RPO changes only the archive's requests.

The bill interpolates between the turns' rates, and assumes no further gain beyond the last. A turn
that overloads the machine is left out, unless all of its kind did.

The page names the large errors. These small ones lower the bill: it leaves out the seeking of
detours, the first scrub after a start or a split costs about twice as much, and scrubs cost a
little more in a fuller pod. These raise it: a real gateway serves reads and writes in the same
wake-ups, the small write buffers are flushed often, only the pings of a pod's time at rest grow
with the pool, and the archive's full segments compress a little better than the measured ones.
"""
