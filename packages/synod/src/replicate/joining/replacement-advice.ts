import type { Logger } from '../../core/index.ts'

/** How a member's errors advise a replacement. They are shared with the server, which has no `join: 'auto'`. */
const manualReplacement = /remove (?:it|the member|this member) and add it again/

/** If the reason for a halt or a failed start advises membership commands, logs that `join: 'auto'` needs none. */
export function adviseOnReplacement(reason: string, log: Logger): void {
  if (!manualReplacement.test(reason)) return

  log.warn(
    'this member joins by itself, so you need not remove and add a member to replace it: move its directory away, and ' +
      'start it again while a quorum of the others is running. Without peers, restore the archive or a backup instead',
  )
}
