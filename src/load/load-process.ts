/**
 * A process that makes load and does nothing else, so that what it measures is not what the verb does meanwhile. It ends
 * with the verb, however that ends: the kernel then closes the channel between them.
 */
import { writeFileSync } from 'node:fs';
import { messageOf, UserError } from '../base/errors.ts';
import type { Command, LoadPart, Reply, StagePlan } from './messages.ts';
import { goOn, type Going } from './going-on.ts';
import { Stage, SYSTEM_CLOCK } from './stage.ts';
import { UserGroup } from './user-group.ts';

/** Serves the process that has forked this one. Never resolves: the process ends when the channel does. */
export async function serveLoad(): Promise<never> {
  if (process.send === undefined)
    throw new UserError('--load is for the process that capacity starts by itself');
  preferOwnSession();
  let player: Player | undefined;
  process.on('disconnect', () => process.exit());
  process.on('message', (command: Command) => {
    if (command.do === 'know') player = new Player(command);
    else if (command.do === 'stop') player?.stop();
    else if (command.do === 'enough') player?.enough();
    else
      void player
        ?.carryOut(command)
        .catch((error: unknown): Reply => ({ said: 'failed', message: messageOf(error) }))
        .then((reply) => process.send?.(reply));
  });
  return new Promise(() => undefined);
}

/**
 * Users do not wait for the processors of this machine, and their requests cost it little: where it is busy, the kernel
 * is to prefer this session (sched(7), "The autogroup feature"). Only an administrator may say so; for others requests
 * go out a little later, and how late is measured.
 */
function preferOwnSession(): void {
  try {
    writeFileSync('/proc/self/autogroup', '-10');
  } catch {
    // Not allowed, or not known here.
  }
}

class Player {
  readonly #group: UserGroup;
  #stage: Stage | undefined;
  #going: Going | undefined;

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

  async carryOut(command: Exclude<Command, { do: 'know' | 'stop' | 'enough' }>): Promise<Reply> {
    switch (command.do) {
      case 'start':
        return { said: 'done', problems: await this.#group.start(command.users) };
      case 'end':
        return { said: 'done', problems: await this.#group.end() };
      case 'go-on':
        this.#going = goOn(this.#group, command.users);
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
