import { resolve } from 'node:path'
import { Subprocess } from '../../../scripts/subprocess.ts'
import type { Timing } from './timed-calls.ts'

/** Runs a program from its source, and waits for its first message. A relative `file` is in this folder. */
export async function forkMember(file: string, ...args: readonly string[]): Promise<Subprocess> {
  const member = Subprocess.fork(resolve(import.meta.dirname, file), args, ['-C', '@synod/source'])
  await member.nextMessage()
  return member
}

/** Sends the task to one member after another, until one responds with something other than null. */
export async function askInTurn<Response = Timing>(members: readonly Subprocess[], task: object): Promise<Response> {
  for (;;)
    for (const member of members) {
      const response = await member.ask<Response | null>(task)
      if (response !== null) return response
    }
}

/** Waits until they have exited. */
export async function stopMembers(members: readonly Subprocess[]): Promise<void> {
  await Promise.all(members.map(async (member) => member.kill()))
}
