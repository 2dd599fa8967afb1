import { execFileSync } from 'node:child_process'
import { closeSync, fdatasyncSync, fsyncSync, openSync, readFileSync, rmSync, statSync, writeSync } from 'node:fs'
import { cpus, release, totalmem } from 'node:os'
import { join } from 'node:path'
import { h2loadVersion } from './h2load.ts'

/** The kernel counts CPU time in hundredths of a second, so only runs of some seconds give useful figures. */
const tickUs = 10_000

/** CPU time that a process and all its threads have used, in microseconds. */
export function cpuUs(pid: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8')
  // The command name is in parentheses, and may contain spaces.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  // Fields 11 and 12 after the name are the user time and the system time.
  return (Number(fields[11]) + Number(fields[12])) * tickUs
}

export function residentBytes(pid: number): number {
  const [, kibibytes = ''] = /VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8')) ?? []
  return 1024 * Number(kibibytes)
}

const sectorBytes = 512

/**
 * Returns the bytes that all processes have written to this folder's disk, or NaN if it is not on a disk.
 *
 * The kernel's per-process counter is unsuitable: it counts whole folios, up to megabytes for each dirty page.
 */
export function diskBytes(folder: string): number {
  const { dev } = statSync(folder)
  const major = (dev >> 8) & 0xfff
  const minor = (dev & 0xff) | ((dev >> 12) & 0xfff00)

  // A line begins with the device's numbers. Its field 9 is the number of sectors written.
  const disks = readFileSync('/proc/diskstats', 'utf8')
    .split('\n')
    .map((line) => line.trim().split(/\s+/))
  const fields = disks.find(([first, second]) => Number(first) === major && Number(second) === minor)
  return sectorBytes * Number(fields?.[9] ?? Number.NaN)
}

/** CPU time of the whole machine: the used part, and the total. */
export function machineUs(): { busy: number; total: number } {
  const [line = ''] = readFileSync('/proc/stat', 'utf8').split('\n')
  const ticks = line.split(/\s+/).slice(1, 9).map(Number)
  const total = ticks.reduce((sum, count) => sum + count, 0)
  // These are the columns "idle" and "iowait".
  const idle = (ticks[3] ?? 0) + (ticks[4] ?? 0)
  return { busy: (total - idle) * tickUs, total: total * tickUs }
}

/** Returns the median time to write and sync 256 bytes in a zero-filled file. */
export function syncP50Us(directory: string): number {
  const file = join(directory, 'sync-probe')
  const fd = openSync(file, 'w')
  try {
    const times = 500
    const record = Buffer.alloc(256, 'x')
    writeSync(fd, Buffer.alloc(times * record.length))
    fsyncSync(fd)

    const took = Array.from({ length: times }, (_, i) => {
      const began = performance.now()
      writeSync(fd, record, 0, record.length, i * record.length)
      fdatasyncSync(fd)
      return performance.now() - began
    })
    return 1000 * (took.toSorted((a, b) => a - b)[times >> 1] ?? 0)
  } finally {
    closeSync(fd)
    rmSync(file)
  }
}

/** Describes the machine, the disk and the software versions, to be printed with each result. */
export function conditions(directory: string, syncUs: number = syncP50Us(directory)): string {
  const [cpu] = cpus()
  const gib = Math.round(totalmem() / 2 ** 30)
  return [
    `${cpus().length} cores (${cpu?.model ?? 'unknown'}), ${gib} GiB, Linux ${release()}`,
    `fdatasync p50 ${Math.round(syncUs)} µs`,
    `Node ${process.versions.node}`,
    h2loadVersion(),
  ].join('; ')
}

/** The first line of a program's output, such as its version. */
export function firstLine(program: string, args: readonly string[]): string {
  return execFileSync(program, args, { encoding: 'utf8' }).split('\n')[0] ?? ''
}
