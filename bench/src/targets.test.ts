import { expect, test } from 'vitest'
import { targetFor, formatVerdict } from './targets.ts'
import type { Measured } from './loaded-cluster.ts'
import { distinctRow, equalLoadRow, getRow, putRow } from './rows.ts'

// A row is one kind of load, and its target is relative to etcd: `rate` is the minimum multiple of etcd's request rate,
// `cpu` the maximum fraction of its CPU time, and `p99` demands a latency that is no worse.

/** A measurement of two members, which share the CPU time equally. */
function measured({ perSecond = 1, cpu = 1, p99Ms = 1 }): Measured {
  return { perSecond, p50Ms: 1, p99Ms, cpu: [cpu / 2, cpu / 2], loadCpu: 1, otherCpuShare: 0 }
}

test('the target of a row depends on its load', () => {
  // The two numbers are the connections, and the streams on each connection.
  expect(targetFor(putRow(1, 1))).toEqual({ rate: 1.5, cpu: 1 / 2 })
  expect(targetFor(putRow(64, 1))).toEqual({ rate: 2.5, cpu: 1 / 3 })
  expect(targetFor(putRow(1000, 1))).toEqual({ rate: 2.5, cpu: 1 / 3 })
  expect(targetFor(putRow(8, 32))).toEqual({ rate: 4, cpu: 1 / 3 })
  expect(targetFor(distinctRow(8, 32))).toEqual({ rate: 4, cpu: 1 / 3 })
  expect(targetFor(getRow('serializable', 64, 1))).toEqual({ rate: 2 })

  const putsPerSecond = 1000
  expect(targetFor(equalLoadRow(putsPerSecond))).toEqual({ cpu: 1 / 3, p99: true })
})

test('a rate and a CPU time are reported as meeting or missing their targets', () => {
  const etcd = measured({ perSecond: 100, cpu: 40 })

  const met = formatVerdict({ rate: 2, cpu: 1 / 2 }, etcd, measured({ perSecond: 200, cpu: 20 }))
  expect(met).toBe('/s ≥ 2x: met; CPU ≤ 1/2: met')

  const missed = formatVerdict({ rate: 2, cpu: 1 / 3 }, etcd, measured({ perSecond: 199, cpu: 20 }))
  expect(missed).toBe('/s ≥ 2x: **missed**; CPU ≤ 1/3: **missed**')
})

test("a latency above etcd's misses its target", () => {
  const etcd = measured({ p99Ms: 5 })
  const synod = measured({ p99Ms: 5.1 })

  expect(formatVerdict({ p99: true }, etcd, synod)).toBe('p99 not worse: **missed**')
})
