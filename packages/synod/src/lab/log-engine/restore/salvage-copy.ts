import { crc32, isError, present, seeded } from '../../../core/index.ts'
import { salvageMember, type Salvaged } from '../../../member/index.ts'
import { VirtualDisk } from '../../../simulator/index.ts'
import { TallyMachine, type EngineParts } from '../../../testing/index.ts'

/** Returns the list of numbers that a disaster recovery would get from a copy of a member's volume. */
export function salvageCopy<Message, Durable>(
  { codec, engine }: EngineParts<Message, Durable>,
  files: ReadonlyMap<string, Uint8Array>,
): readonly number[] {
  // This disk is outside the simulated world, so its operations complete only in the loop below.
  const diskSteps: (() => void)[] = []
  const disk = new VirtualDisk({
    random: seeded(1),
    alive: () => true,
    schedule: (_, step) => void diskSteps.push(step),
    happened: () => undefined,
    fault: () => undefined,
  })
  disk.revert(files)

  const machine = new TallyMachine()
  let outcome: Salvaged | Error | undefined
  salvageMember(
    { disk, codec, engine, checksum: crc32, install: () => machine.install() },
    (result) => (outcome = result),
  )
  while (diskSteps.length > 0) diskSteps.shift()?.()

  const salvaged = present<Salvaged | Error>(outcome, 'a salvage ends')
  if (isError(salvaged)) throw salvaged

  for (const [i, command] of salvaged.commands.entries()) {
    if (command !== undefined) machine.apply(salvaged.snapshotIndex + 1 + i, command.bytes, undefined)
  }
  return machine.operations
}
