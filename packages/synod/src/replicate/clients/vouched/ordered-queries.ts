import { Rejected, type Index } from '../../../core/index.ts'
import {
  checkSignedCall,
  answerText,
  asThrowable,
  decodeValue,
  handlersOf,
  missingOutcome,
} from '../../../machine/index.ts'
import { outcomesLengthMax, outcomeText, readQueryBatch, thrownOf } from '../../../machine/index.ts'
import { readContact, signerIn } from '../../../member/index.ts'
import { callQuery } from '../../calls/run-query.ts'
import { nameIn } from '../../base/names.ts'
import type { Replica } from '../../replica.ts'
import { overviewQuery, type Overview, type Voter } from './overview.ts'

// The _outcome_ of a query is its result or its error, encoded as text. All outcomes of a batch go into one response to
// the client, so together they must not be longer than `outcomesLengthMax`. Two limits ensure that.

/** Once a batch's outcomes have this total length, its remaining queries do not run. The client sends them again. */
const cutoffLength = 2 ** 20
/** The limit for a single outcome. It still fits if the earlier ones have almost reached `cutoffLength`. */
const singleLengthMax = outcomesLengthMax - cutoffLength

/**
 * Runs the queries of a PBFT client that trusts no single member. That client needs the same result from several
 * members, so its batch of queries goes through the log. Each member runs the queries when it reaches the batch, where
 * all correct members have the same state.
 */
export class OrderedQueries {
  private readonly replica: Replica
  /** The public keys of the initial members, by name. The keys of members that joined later are in the membership. */
  private readonly initialKeys: ReadonlyMap<string, string>

  constructor(replica: Replica, initialKeys: ReadonlyMap<string, string>) {
    this.replica = replica
    this.initialKeys = initialKeys
  }

  /** Returns the outcome of each query in the batch at `index`, or `missingOutcome` for a query that has not run. */
  run(batch: string, index: Index): string[] {
    // A member that serves no calls, for example while it replays its log, runs no queries at all. A query that has
    // crashed the member therefore does not crash it again after the restart.
    let lengthLeft = this.replica.state.allows.calls ? cutoffLength : 0

    return readQueryBatch(batch).map((query) => {
      const outcome = lengthLeft > 0 ? this.runAndEncode(query, index) : missingOutcome
      lengthLeft -= outcome.length
      return outcome
    })
  }

  /**
   * Runs one query, and returns its outcome. A refusal by Synod takes the same path as an error from the user's query:
   * `asThrowable` wraps it in an ordinary error, and `thrownOf` turns any error into data that can be sent.
   */
  private runAndEncode(query: string, index: Index): string {
    try {
      const text = answerText(query === overviewQuery ? this.overview(index) : this.runUserQuery(query))
      if (text.length > singleLengthMax) throw asThrowable(tooLarge())
      return text
    } catch (error) {
      return outcomeText(thrownOf(error))
    }
  }

  /** Runs a query that the user's machine declares, and returns what its handler returns. */
  private runUserQuery(query: string): unknown {
    const { code, version, storage, position } = this.replica.machine.state
    // Find the query's handler in the version of the machine that the cluster runs, and validate its input.
    const { name, handler, input } = checkSignedCall(
      handlersOf(code.machine)?.at(version),
      'queries',
      decodeValue(query),
    )

    return callQuery(name, handler, storage.state, input, { position })
  }

  /**
   * Answers the built-in query with which a client learns the cluster's ID and its voters. The result also has the
   * number of `commands` applied so far, and the `position` of the newest event, from which a subscription starts.
   */
  private overview(index: Index): Overview {
    const { machine, local, parts } = this.replica
    const { commands, position, founding } = machine.state
    const { voters: voterIds, contacts } = local.status.committedMembership

    // A member's ID contains its name. Its _contact_ is its metadata, from which `signerIn` reads its public key.
    const voters = voterIds.toSorted().map((id): Voter => {
      const name = nameIn(id)
      const key = signerIn(contacts[id]) ?? this.initialKeys.get(name)
      if (key === undefined) throw new Error(`\`signing.publicKeys\` of this member lacks the key of member ${name}`)

      // The client needs `host:port`, without the scheme.
      const [url] = readContact(contacts[id]).clientUrls
      return { name, key, address: url?.replace(/^https?:\/\//, '') }
    })

    // The result must have the same text on every member, and 0.5.0 omits a missing lineage.
    const overview = { cluster: parts.settings.cluster, index, commands, position, voters }
    return founding === undefined ? overview : { ...overview, lineage: founding.lineage }
  }
}

function tooLarge(): Rejected {
  const limit = singleLengthMax / 2 ** 20
  return new Rejected(`the result exceeds the limit of ${limit} MiB`, { code: 'too-large' })
}
