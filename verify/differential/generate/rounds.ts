/**
 * Generates a scenario, by giving each burst of a round a client and an area of its own.
 *
 * @module
 */
import { Draw } from '../../fuzz/draw.ts'
import { clientCount, memberNames, usesUrl, type Burst, type Report, type Round, type Scenario } from '../scenario.ts'
import { callsOfBurst, callsOfShortBurst, executeCall } from './calls.ts'
import { areas, drawFeatures, several, type Context, type Features, type Scope } from './context.ts'
import { audit, queryOfRows } from './queries.ts'
import { initialSchema } from './schema-changes.ts'

const roundsBetweenAudits = 50
const auditCount = 3

const clients = Array.from({ length: clientCount }, (_, client) => client)

export function generateScenario(seed: number): Scenario {
  const draw = new Draw(seed, 0)
  const features = drawFeatures(draw)

  const rounds = areas.map((area) => schemaRound({ draw, features, area, scope: 'database' }))
  for (let audits = 0; audits < auditCount; audits++) {
    for (let count = 0; count < roundsBetweenAudits; count++) rounds.push(mixedRound(draw, features))
    rounds.push(auditRound(features))
  }
  return rounds
}

function schemaRound(context: Context): Round {
  const calls = initialSchema(context).map((sql) => executeCall({ sql }))
  return { bursts: [{ client: context.draw.of(clients), reconnects: false, calls }] }
}

/** Every member reads everything. */
function auditRound(features: Features): Round {
  const burstOn = (client: number): Burst => ({ client, reconnects: false, calls: audit(features).map(executeCall) })
  return { bursts: clients.slice(0, memberNames.length).map(burstOn) }
}

function mixedRound(draw: Draw, features: Features): Round {
  const idleClients = [...clients]
  const freeAreas = [...areas]
  const take = <Item>(items: Item[]): Item => {
    const item = draw.of(items)
    items.splice(items.indexOf(item), 1)
    return item
  }

  const callsOf = draw.chance(0.4) ? callsOfShortBurst : callsOfBurst
  const burstCount = 1 + draw.below(areas.length)
  const bursts = Array.from({ length: burstCount }, (_, index): Burst => {
    const context = { draw, features, area: take(freeAreas), scope: scopeOf(index, burstCount) }
    return { client: take(idleClients), reconnects: draw.chance(0.03), calls: callsOf(context) }
  })

  return {
    bursts,
    startsIdle: draw.chance(0.4),
    report: draw.chance(0.1) ? report(draw, features, take(idleClients)) : undefined,
    handover: features.handovers && draw.chance(0.05) ? handover(draw, features) : undefined,
  }
}

function scopeOf(burstIndex: number, burstCount: number): Scope {
  if (burstCount === 1) return 'database'
  return burstIndex === 0 ? 'schema' : 'area'
}

function report(draw: Draw, features: Features, client: number): Report | undefined {
  // The manual says that a read transaction at the URL takes the lock for a temporary object. It then sees a later state.
  if (usesUrl(client) && features.temporaryObjects) return undefined

  const query = (): string => queryOfRows({ draw, features, area: draw.of(areas), scope: 'area' })
  return { client, statements: several(draw, 6, () => ({ sql: query(), isQuery: true })) }
}

function handover(draw: Draw, features: Features): Round['handover'] {
  // The manual says that temporary objects can be lost if the leader changes during a write.
  return { member: draw.below(memberNames.length), isAwaited: features.temporaryObjects }
}
