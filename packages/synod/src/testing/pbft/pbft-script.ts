import { assert, decodeUtf8, present, sha256, type Digest, type NodeId } from '../../core/index.ts'
import { digestOf, nullRequest, type Message, type Proposal } from '../../protocols/pbft/index.ts'
import type { UnderWay } from '../manual-world.ts'
import { playBlocks } from '../script-blocks.ts'
import { pbftWorld, propose, type PbftWorld } from './pbft-world.ts'

/** Plays a script and returns it with the effects: commands, a line `----`, and the messages and decisions that followed. */
export function playScript(text: string): string {
  let player: Player | undefined
  return playBlocks(text, (verb, words) => {
    if (verb !== 'replicas') return present(player, 'a script begins with: replicas a b c d').act(verb, words)
    const [names, settings] = [words.filter((word) => !word.includes('=')), words.filter((word) => word.includes('='))]
    const options = Object.fromEntries(
      settings.map((setting) => setting.split('=')).map(([name, value]) => [name, Number(value)]),
    )
    player = new Player(pbftWorld(names.join(''), options))
    return []
  })
}

class Player {
  private readonly world: PbftWorld
  private readonly texts = new Map<Digest, string>([[nullRequest, 'null']])
  private readonly cut = new Set<NodeId>()

  constructor(world: PbftWorld) {
    this.world = world
  }

  act(verb: string, words: readonly string[]): string[] {
    const { world } = this
    const before = new Set(world.underWay)
    const decided = world.decided.length
    const [first = '', second = ''] = words
    switch (verb) {
      case 'propose':
        if (!propose(world, first, second)) return [`${first} has a request under way`]
        break
      // timeout a viewChange
      case 'timeout':
        world.fire(first, second)
        break
      case 'crash':
        world.crash(first)
        break
      case 'start':
        world.start(first)
        break
      // drops all messages from and to this replica, until `join`
      case 'cut':
        this.cut.add(first)
        return []
      case 'join':
        this.cut.delete(first)
        return []
      // lets time pass: all status timers fire, and the resulting messages are dropped
      case 'pass':
        for (const id of world.ids) if (world.isUp(id)) world.fire(id, 'status')
        for (const one of world.underWay.filter((sent) => !before.has(sent))) world.lose(one)
        return []
      // deliver: all messages and those that follow; deliver prepare: only those of this type
      case 'deliver':
        return this.deliver(first)
      case 'lose':
        for (const one of world.underWay.filter(({ message }) => message.type === first)) world.lose(one)
        return []
      default:
        assert(false, `a script has no command ${verb}`)
    }
    return this.heard(before, decided)
  }

  /** Delivers in rounds: messages that are sent in one round arrive in the next. */
  private deliver(type: string): string[] {
    const { world } = this
    const heard: string[] = []
    const arriving = (): UnderWay<Message>[] =>
      world.underWay.filter(({ message }) => type === '' || message.type === type)
    for (let round = arriving(); round.length > 0; round = type === '' ? arriving() : []) {
      const before = new Set(world.underWay)
      const decided = world.decided.length
      for (const one of round) {
        const isLost = one.from !== one.to && (this.cut.has(one.from) || this.cut.has(one.to))
        if (isLost) world.lose(one)
        else world.deliver(one)
      }
      heard.push(...this.heard(before, decided))
    }
    return heard
  }

  /** One line for all replicas that receive the same message, and for all that execute the same command. */
  private heard(before: ReadonlySet<UnderWay<Message>>, decided: number): string[] {
    const told = new Map<string, NodeId[]>()
    const add = (text: string, id: NodeId): void => void told.set(text, [...(told.get(text) ?? []), id])
    for (const one of this.world.underWay)
      if (!before.has(one)) add(`${one.from} → \u0000  ${this.inWords(one.message)}`, one.to)
    for (const { id, index, command } of this.world.decided.slice(decided))
      add(
        `\u0000 ${command === undefined ? 'pass over' : 'execute'} ${index}${command === undefined ? '' : `: ${decodeUtf8(command.bytes)}`}`,
        id,
      )
    return [...told].map(([text, ids]) =>
      text.replace('\u0000', ids.length === this.world.ids.length ? 'all' : ids.join(' ')),
    )
  }

  private inWords(message: Message): string {
    switch (message.type) {
      case 'bundle':
        return message.messages.map((one) => this.inWords(one)).join(', ')
      case 'request': {
        const text = decodeUtf8(message.command.bytes)
        this.texts.set(digestOf({ digest: sha256 }, message.command), text)
        return `request ${text}`
      }
      case 'prePrepare':
        return `pre-prepare ${this.proposal(message)}`
      case 'prepare':
      case 'commit':
        return `${message.type} ${this.proposal(message)}`
      case 'checkpoint':
        return `checkpoint ${message.sequence}`
      case 'viewChange': {
        const prepared = message.prepared.map((one) => this.proposal(one)).join(', ')
        const after = message.stable.sequence === 0 ? '' : `, stable ${message.stable.sequence}`
        return `view-change ${message.view}${after}${prepared === '' ? '' : `, prepared ${prepared}`}`
      }
      case 'newView': {
        const asked = message.viewChanges.map(({ signer }) => signer).join(' ')
        const prePrepares = message.prePrepares.map((one) => this.proposal(one)).join(', ')
        return `new-view ${message.view} by ${asked}${prePrepares === '' ? '' : `, pre-prepare ${prePrepares}`}`
      }
      case 'status':
        return `status: view ${message.view}${message.changing ? ' to come' : ''}, decided ${message.decided}, stable ${message.stable}`
      case 'stabilized':
        return `stable checkpoint ${message.stable.sequence}`
      case 'fetch':
        return `fetch what is decided after ${message.after}`
      case 'fetchRequest':
        return `fetch request ${this.text(message.digest)}`
      case 'entries':
        return `decided ${message.entries.map(({ certificate }) => this.proposal(certificate)).join(', ')}`
      case 'askCommitted':
        return `ask for commits, read ${message.id}`
      case 'tellCommitted':
        return `committed ${message.sequence}, read ${message.id}`
      case 'vouch':
        return `vouch for snapshot ${message.index}`
      case 'offer':
        return `offer snapshot ${message.snapshot.id.index}`
    }
  }

  private proposal({ view, sequence, digest }: Proposal): string {
    return `${sequence}: ${this.text(digest)} in view ${view}`
  }

  private text(digest: Digest): string {
    return this.texts.get(digest) ?? digest.slice(0, 8)
  }
}
