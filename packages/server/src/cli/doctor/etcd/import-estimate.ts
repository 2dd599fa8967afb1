import { join } from 'node:path'
import { isError } from 'synod/internal/core'
import { quotaMax, quotaOf, type Memory } from '../../../base/memory.ts'
import { size } from '../../../base/size.ts'
import { importedSize } from '../../../snapshots/imported-size.ts'
import { SnapshotUnusable } from '../../../snapshots/snapshot-unusable.ts'
import { ok, problem, warning, type Finding } from '../finding.ts'

/** The import and the first start take about this many times the CPU time of one pass over the database. */
const passesPerImport = 9
/** The time that does not depend on the data: for starting two processes, and for electing a leader. */
const fixedSeconds = 3
const microsecondsPerSecond = 1e6
/** The share of the quota from which the data's size gets a warning. */
const quotaWarningShare = 0.8

/**
 * For `synod doctor --etcd`: predicts how much of the quota etcd's data in `directory` will use in Synod, and how long
 * the import will take. It reads etcd's database once, and extrapolates from the CPU time of that pass. `quotaSetting`
 * is the value of `--quota-backend-bytes`, from which `quotaOf` derives the actual limit on the data's size.
 */
export function estimateImport(directory: string, quotaSetting: number, memory: Memory): Finding[] {
  const cpuAtStart = process.cpuUsage()
  let bytes: number
  try {
    bytes = importedSize(join(directory, 'member/snap/db'))
  } catch (error) {
    const isSystemError = isError(error) && 'syscall' in error
    if (!(error instanceof SnapshotUnusable || isSystemError)) throw error
    return [warning('quota', `the size of etcd's data is unknown: ${error.message}`, 'run this again, as root')]
  }

  const { user, system } = process.cpuUsage(cpuAtStart)
  const passMicroseconds = user + system
  const seconds = Math.ceil(fixedSeconds + (passesPerImport * passMicroseconds) / microsecondsPerSecond)
  return [
    checkDataFits(bytes, quotaSetting, memory),
    ok('downtime', `the import and the first start will take roughly ${seconds} s, if this machine is otherwise idle`),
  ]
}

function checkDataFits(bytes: number, quotaSetting: number, memory: Memory): Finding {
  const quota = quotaOf(quotaSetting, memory)
  const found = `in Synod, etcd's data will use ${size(bytes)} of a quota of ${size(quota)}`

  // A member uses up to three times the size of its data while it receives a snapshot. `quotaMax` is the most data for
  // which the memory suffices.
  if (bytes > quotaMax(memory)) {
    const needs = `may need ${size(3 * bytes)} of memory, but the member would have ${size(memory.machineBytes)}`
    return problem('quota', `${found}, and ${needs}`, "compact etcd's history, or give the member more memory")
  }

  const advice = `compact etcd's history, or raise --quota-backend-bytes on all members, for example to ${2 * bytes}`
  if (bytes >= quota) return problem('quota', `${found}, so writes would be rejected`, advice)
  return bytes >= quotaWarningShare * quota ? warning('quota', found, advice) : ok('quota', found)
}
