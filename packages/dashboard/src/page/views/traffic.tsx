/** The last hour's traffic, with the events that may explain it on the same time axis. */
import type { VNode } from 'preact';
import { HISTORY_SPAN } from '@holdfast/engine/status';
import type { Traffic } from '../../view.ts';
import { request, usePoll } from '../api.ts';
import { Chart } from '../chart.tsx';
import { EventLane, EventList } from '../events.tsx';
import { CHARTS } from '../format.ts';
import { useKept } from '../kept-state.ts';
import { Card, Choice, Empty, Failure, Loading } from '../parts.tsx';
import type { ViewProps } from '../view-props.ts';

const LISTED_EVENTS = 200;
/** The time axis grows with the history, from this many ms. */
const SHORTEST_SPAN = 60_000;

export function TrafficView({ snapshot }: ViewProps): VNode {
  const [service, setService] = useKept('traffic-service');
  const path = `traffic?service=${encodeURIComponent(service)}`;
  const { value: traffic, error } = usePoll(path, 5_000, () => request<Traffic>(path));
  const names = snapshot.status.services.map(({ name }) => name);
  const choice = (
    <Choice label="Service" all="All services" options={names} value={service} onChange={setService} />
  );
  return (
    <>
      <Card title="Traffic in the last hour" aside={choice}>
        <Failure error={error} />
        {traffic ? <Charts traffic={traffic} /> : error === undefined && <Loading />}
      </Card>
      {traffic && (
        <Card title="Events">
          <EventList traffic={traffic} count={LISTED_EVENTS} />
        </Card>
      )}
    </>
  );
}

function Charts({ traffic }: { traffic: Traffic }): VNode {
  const { times, events, notes } = traffic;
  const moments = [...times, ...events.map(({ at }) => at)];
  const end = Math.max(...moments);
  const span = [Math.max(end - HISTORY_SPAN, Math.min(end - SHORTEST_SPAN, ...moments)), end] as const;
  const shown = { ...traffic, events: events.filter(({ at }) => at >= span[0]) };
  const measures = CHARTS.filter(({ name }) => traffic[name]?.some((value) => value !== null) === true);
  return (
    <>
      {notes.map((note) => (
        <p key={note} class="dim inset">
          {note}
        </p>
      ))}
      {shown.events.length > 0 && <EventLane events={shown.events} span={span} />}
      {measures.map((measure) => (
        <Chart key={measure.name} measure={measure} traffic={shown} span={span} />
      ))}
      {measures.length === 0 && (
        <Empty title="No traffic has been recorded yet">A sample is taken every 10 seconds.</Empty>
      )}
    </>
  );
}
