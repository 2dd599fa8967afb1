import { fork, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { resolve } from 'node:path'
import type { Timing } from './timed-calls.ts'

/**
 * Runs a program with the settings as its argument, and waits for its first message. A relative `file` is in this
 * folder.
 */
export async function forkMember(file: string, settings: object): Promise<ChildProcess> {
  const program = resolve(import.meta.dirname, file)
  const member = fork(program, [JSON.stringify(settings)], { execArgv: ['-C', '@synod/source'] })

  // This also ends a wait for its next message.
  member.on('exit', (code) => {
    if (code !== 0) member.emit('error', new Error(`${file} has exited with code ${code}`))
  })

  await once(member, 'message')
  return member
}

/** Sends the task to one member after another, until one responds with something other than null. */
export async function askInTurn(members: readonly ChildProcess[], task: object): Promise<Timing> {
  for (;;)
    for (const member of members) {
      member.send(task)
      const [timing] = (await once(member, 'message')) as [Timing | null]
      if (timing !== null) return timing
    }
}

/** Waits until they have exited. */
export async function stopMembers(members: readonly ChildProcess[]): Promise<void> {
  for (const member of members) member.disconnect()
  await Promise.all(members.map(async (member) => once(member, 'exit')))
}
