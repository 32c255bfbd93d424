class ProcessedMessage < ActiveRecord::Base
  # The work is committed, but a later step has failed. A retry would skip that step.
  class FailedAfterCommit < StandardError; end

  # Rolls the work back, and asks for a retry that counts no attempt.
  class Busy < StandardError; end

  self.primary_key = :message_id

  #: (String?, String, ?isolation: Symbol?) { () -> void } -> void
  def self.once(id, queue, isolation: nil)
    state = working = ended_by_work = nil
    transaction(isolation: isolation) do
      state = connection.current_transaction.state
      if id.blank? || remember(id, queue)
        connection.execute("SAVEPOINT inbox")
        working = true
        yield
        connection.execute("RELEASE SAVEPOINT inbox") # fails if the work has committed, or has aborted the transaction
      end
      finished = true
    rescue => error
      ended_by_work = working && savepoint_lost?
      raise "the work was rolled back" if error.is_a?(ActiveRecord::Rollback) # Rails would hide this

      raise
    ensure
      raise "the work was left early" unless finished || $! # Rails would commit the ID
    end
  rescue => error
    committed = state&.committed? || (ended_by_work && exists?(message_id: id, consumer_name: queue))
    raise FailedAfterCommit, "#{error.class}: #{error.message}" if committed

    raise
  end

  #: (String, String) -> bool
  def self.remember(id, queue)
    transaction(requires_new: true) { create!(message_id: id, consumer_name: queue, processed_at: Time.current) }
    true
  rescue ActiveRecord::RecordNotUnique
    false
  end

  #: () -> bool
  def self.savepoint_lost?
    connection.execute("ROLLBACK TO SAVEPOINT inbox")
    false
  rescue ActiveRecord::ActiveRecordError => error
    error.instance_of?(ActiveRecord::StatementInvalid) # a lost connection has another class
  end
end
