/**
 * The load generator. It is a process of its own, so that the command's other work does not distort its measurements.
 * It exits with its parent, however that dies, because the kernel then closes the IPC channel.
 */
import { writeFileSync } from 'node:fs';
import { messageOf, UserError } from '@holdfast/base';
import type { LoadCommand, LoadPart, LoadReply, StagePlan } from '../messages.ts';
import { startContinuousLoad, type ContinuousLoad } from './continuous-load.ts';
import { Stage, SYSTEM_CLOCK } from './stage.ts';
import { UserGroup } from './user-group.ts';

/** Serves the parent process. It never resolves, because the process exits when the channel closes. */
export async function serveLoad(): Promise<never> {
  if (process.send === undefined)
    throw new UserError('--load is for the process that capacity starts by itself');
  preferOwnSession();
  let player: Generator | undefined;
  process.on('disconnect', () => process.exit());
  process.on('message', (command: LoadCommand) => {
    if (command.do === 'know') player = new Generator(command);
    else if (command.do === 'stop') player?.stop();
    else if (command.do === 'enough') player?.enough();
    else
      void player
        ?.carryOut(command)
        .catch((error: unknown): LoadReply => ({ said: 'failed', message: messageOf(error) }))
        .then((reply) => process.send?.(reply));
  });
  return new Promise(() => undefined);
}

/**
 * Raises this session's scheduling priority (sched(7), "The autogroup feature"), because real users do not wait for
 * this machine's CPUs. Only root may do so. Otherwise requests go out slightly later, and that delay is measured.
 */
function preferOwnSession(): void {
  try {
    writeFileSync('/proc/self/autogroup', '-10');
  } catch {
    // The call is not permitted, or the kernel has no autogroups.
  }
}

class Generator {
  readonly #group: UserGroup;
  #stage: Stage | undefined;
  #going: ContinuousLoad | undefined;

  constructor(part: LoadPart) {
    this.#group = new UserGroup(part);
  }

  stop(): void {
    this.#group.stop();
    this.#stage?.stop();
    this.enough();
  }

  enough(): void {
    this.#going?.end();
  }

  async carryOut(command: Exclude<LoadCommand, { do: 'know' | 'stop' | 'enough' }>): Promise<LoadReply> {
    switch (command.do) {
      case 'start':
        return { said: 'done', problems: await this.#group.start(command.users) };
      case 'end':
        return { said: 'done', problems: await this.#group.end() };
      case 'go-on':
        this.#going = startContinuousLoad(this.#group, command.users);
        return { said: 'history', requests: await this.#going.history };
      case 'stage':
        this.#stage = stageOf(command, this.#group);
        return { said: 'stage', ...(await this.#stage.run()) };
    }
  }
}

function stageOf(plan: StagePlan, group: UserGroup): Stage {
  const { users, target } = group.scenario;
  return new Stage({
    ...plan,
    clock: SYSTEM_CLOCK,
    within: target.within,
    rate: (group.shareOf(plan.users) * 1000) / users.think,
    random: Math.random,
    send: () => group.act(plan.users),
    abandon: () => group.abandon(),
  });
}
