import { expect, test } from 'vitest'
import { spaceFinding, syncFinding } from './disk.ts'

// How `synod doctor` judges a disk, given the duration of its syncs in milliseconds and its free space.

test.each([
  { why: 'fast', times: { p50: 0.1, p99: 0.4, count: 400 }, status: 'ok' },
  { why: 'above the recommended 10 ms', times: { p50: 2, p99: 24, count: 400 }, status: 'warning' },
  { why: 'longer than a heartbeat', times: { p50: 20, p99: 140, count: 60 }, status: 'problem' },
])('syncs whose p99 is $why have the status $status', ({ times, status }) => {
  const heartbeatIntervalMs = 100

  expect(syncFinding(times, heartbeatIntervalMs).status).toBe(status)
})

test.each([
  { why: 'ample', freeGiB: 100, status: 'ok' },
  { why: 'less than three times the quota', freeGiB: 4, status: 'warning' },
  { why: 'nearly used up', freeGiB: 0.1, status: 'problem' },
])('free space that is $why has the status $status', ({ freeGiB, status }) => {
  const gibibyte = 2 ** 30
  const usedBytes = 0
  const quotaBytes = 2 * gibibyte

  expect(spaceFinding(freeGiB * gibibyte, usedBytes, quotaBytes).status).toBe(status)
})
