import type { JSX } from 'preact'
import { reportedFaultModel } from 'synod/internal/assembly/names'
import { presentOf, type Cluster, type SeenMember } from './cluster.ts'
import { Chart } from './chart.tsx'
import { eventsOf } from './events.ts'
import { counted, number, rounded, size } from './format.ts'
import { Events, MemberLink, Panel, Table, Unknown, type Column, type ViewProps } from './parts.tsx'
import { stateIn, Timeline } from './timeline.tsx'

/** The console's Cluster tab: the members, this member's request rate and latency, and the events of the last hour. */
export function ClusterView({ cluster }: ViewProps): JSX.Element {
  const { rates, self, members, revision, level } = cluster
  // `self` is the member that serves this page. The cluster's current state is the last entry of its history.
  const now = presentOf(cluster)
  const viewpoint = members.length > 1 ? `As seen from ${self}, at revision` : 'At revision'

  return (
    <div class="overview">
      <Panel title="Members" note={`${viewpoint} ${number(revision)}. Cluster level ${level}.`}>
        <Table
          label="Members"
          columns={columnsOf(cluster)}
          rows={members}
          rowClass={({ name }) => stateIn(now, name)}
        />
      </Panel>
      <div class="charts">
        <Chart
          title={`Requests to ${self}`}
          unit="/s"
          points={rates.map(({ ago, perSecond }) => ({ ago, value: perSecond }))}
        />
        <Chart
          title="Mean latency"
          unit=" ms"
          points={rates.map(({ ago, latencyMs }) => ({ ago, value: latencyMs }))}
        />
      </div>
      <Panel title="Timeline">
        <Timeline cluster={cluster} />
      </Panel>
      <Panel title="Events">
        <Events events={eventsOf(cluster)} />
      </Panel>
    </div>
  )
}

function columnsOf(cluster: Cluster): Column<SeenMember>[] {
  const { self, engine } = cluster
  const { leader, silent: unreachable, unhealthy } = presentOf(cluster)
  // The engine's own words for the roles, such as "primary" and "backup" in PBFT.
  const { terms } = reportedFaultModel(engine)

  const role = ({ name, isLearner }: SeenMember): string => {
    if (unreachable.includes(name)) return 'unreachable'
    if (isLearner) return 'learner'
    if (leader === undefined) return `no ${terms.leader}`
    return name === leader ? terms.leader : terms.follower
  }

  const address = (member: SeenMember): JSX.Element => {
    const urls = member.clientUrls.join(', ')
    if (urls === '') return <Unknown />

    // The address links to that member's console. The member that serves this page needs no link to itself.
    const linkTarget = member.name === self ? undefined : member
    return (
      <MemberLink member={linkTarget} view="cluster">
        {urls}
      </MemberLink>
    )
  }

  return [
    {
      title: 'Name and ID',
      cell: ({ name, id }) => (
        <>
          <b>{name}</b> <code class="member-id soft">{id}</code>
        </>
      ),
    },
    {
      title: 'Role',
      cell: (member) => (
        <span class="role">
          {role(member)}
          {Object.hasOwn(unhealthy, member.name) && `, ${member.condition}`}
        </span>
      ),
    },
    { title: 'Address', cell: address },
    { title: 'Version', cell: ({ version }) => version ?? <Unknown /> },
    {
      title: 'Lag',
      isNumber: true,
      cell: ({ entriesBehind: lag }) => (lag === undefined ? <Unknown /> : counted(lag, 'entry', 'entries')),
    },
    {
      title: 'Round trip',
      isNumber: true,
      cell: ({ name, roundTripMs: ms }) =>
        ms === undefined || unreachable.includes(name) ? <Unknown /> : `${rounded(ms)} ms`,
    },
    {
      title: 'Size',
      isNumber: true,
      cell: ({ sizeBytes }) => (sizeBytes === undefined ? <Unknown /> : size(sizeBytes)),
    },
  ]
}
