import { counted } from 'synod/internal/simulator'
import type { Machine } from '../os/machine.ts'
import type { Process } from '../os/process.ts'
import { seconds, shortened } from './lines.ts'
import { someOf } from './sketch.ts'
import { Call, textOf } from './timeline.ts'

/** How many of a process's open calls are listed. */
const callsMax = 5

/**
 * When a simulation reaches its time limit, something is probably stuck. This returns the lines of the report that say
 * what the process on one machine is waiting for, usually one for each call that has not returned.
 */
export function waitsOf({ name, process, site, isFinished }: Machine): string[] {
  if (isFinished) return [`${name} has finished`]
  if (!process.isAlive) return [`${name} is down`]

  // The timeline is the log of events that all machines share. A `Call` in it has no `outcome` until it returns.
  const calls = site.timeline.entries.filter(
    (entry): entry is Call => entry instanceof Call && entry.process === process,
  )
  const open = calls.filter(({ outcome }) => outcome === undefined)
  if (open.length === 0) return [idleText(process, calls.at(-1))]

  const lines = open.slice(0, callsMax).map(({ request, at }) => {
    // Some requests can say what holds them up. A line reads: "NAME waits for CALL since TIME: REASON".
    const reason = request.waitsFor?.()
    const wait = `${name} waits for ${shortened(textOf(request.text))} since ${seconds(at)}`
    return reason === undefined ? wait : `${wait}: ${reason}`
  })
  if (open.length > callsMax) lines.push(`${name} waits for ${counted(open.length - callsMax, 'more call')}`)
  return lines
}

/** Describes a process without an open call: since when it has been idle, and which timers or sockets it has. */
function idleText(process: Process, lastCall: Call | undefined): string {
  const lastEnd = lastCall?.outcome?.at
  const since = lastEnd === undefined ? '' : ` since ${seconds(lastEnd)}`
  const idle = `${process.host.name} has made no call${since}`

  // As in Node.js, a timer or socket keeps its process alive only if it has a "ref". `someOf` lists the first few.
  const handles = [...process.handles].filter((handle) => handle.hasRef())
  const descriptions = new Set(handles.map(({ description }) => description))
  return descriptions.size > 0 ? `${idle}, and has ${someOf([...descriptions])}` : `${idle}, and waits for a promise`
}
