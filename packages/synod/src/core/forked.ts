import { AssertionFailed } from './assert.ts'

/**
 * Thrown by an engine whose committed entries conflict with its leader's. Within the engine's fault tolerance that is
 * impossible, like any failed assertion. But it does happen if a majority was reverted to older copies of their disks,
 * and went on without this member. The member then halts with the code `forked`.
 */
export class Forked extends AssertionFailed {}
