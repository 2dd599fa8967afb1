import { readFileSync } from 'node:fs'
import { afterAll } from 'vitest'

// Runs before each test file is imported, and records the CPU time of that file for the summary reporter.

declare module 'vitest' {
  interface TaskMeta {
    /** The CPU time of a test file, with the child processes that ended while it ran. */
    cpuSeconds?: number
  }
}

/** The unit of the times in /proc. */
const ticksPerSecond = 100

/** The CPU time of the children that this process has waited for. Only Linux reports it. */
function childSeconds(): number {
  if (process.platform !== 'linux') return 0

  // The second field is the program's name in parentheses, which may contain spaces. The 16th and 17th are the times.
  const stat = readFileSync('/proc/self/stat', 'utf8')
  const fromThirdField = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  const [userTicks, systemTicks] = fromThirdField.slice(13, 15)
  return (Number(userTicks) + Number(systemTicks)) / ticksPerSecond
}

function usedSeconds(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1e6 + childSeconds()
}

const usedBefore = usedSeconds()

// Vitest runs these hooks in reverse order, so this one follows those of the file.
// oxlint-disable-next-line no-empty-pattern -- Vitest requires a pattern for the first parameter
afterAll(({}, file) => {
  file.meta.cpuSeconds = usedSeconds() - usedBefore
})
